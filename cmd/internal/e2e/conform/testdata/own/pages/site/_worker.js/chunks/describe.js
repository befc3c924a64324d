export const describe = async (path, env) => `${env.TITLE} ${path} ${await env.NOTES.get("a")}`
