/** undici has types for its main entry only, which exports this same class. */
declare module 'undici/lib/dispatcher/pool.js' {
  export { Pool as default } from 'undici'
}
