export { createHttpServer, type HttpServer, type HttpServerOptions } from './server/server.js'
export type { Forwarding } from './middleware/forwarding.js'
export type { WebUi, WebUiFile } from './web-ui.js'
export { uploadSuffix } from './request/upload-file.js'
