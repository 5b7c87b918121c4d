/** Whether a server's version is 0.2.0 or earlier, which declares nothing but ACL objects and publishes no digest. */
export const predatesDeclarations = (build: string): boolean => /^0\.[012]\./.test(build)
