# A service whose check fails until something listens on port 9090. While the check fails, DNS omits the service.
# To make the check pass, run: python3 -m http.server 9090
service {
  name = "api"
  port = 9090
  tags = ["v2"]

  check {
    http     = "http://127.0.0.1:9090/"
    interval = "5s"
    timeout  = "1s"
  }
}
