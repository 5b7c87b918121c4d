# For your own tasks to notify. An agent that was ready must be ready again before the next one restarts.
- name: Restart muster
  ansible.builtin.shell: |
    {{ muster_cli }} ready -quiet || exec systemctl restart muster
    systemctl restart muster && muster ready -wait={{ muster_health_timeout }}s
  throttle: 1
