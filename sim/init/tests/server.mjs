// A durable key-value service on Node.js, which CI runs under the supervisor.
import { open, readFile, rename } from "node:fs/promises";
import { createServer } from "node:http";
import { basename } from "node:path";
import { argv } from "node:process";
import { buffer } from "node:stream/consumers";

/** @param {string} path */
async function sync(path) {
  if (argv.includes("--no-sync")) return;
  const file = await open(path);
  await file.sync();
  await file.close();
}

/**
 * @param {string} key
 * @param {Uint8Array} value
 */
async function write(key, value) {
  const file = await open("pending", "w");
  await file.writeFile(value);
  await file.close();
  await sync("pending");
  await rename("pending", key);
  await sync(".");
}

// Requests run one after another. The first sync completes a write that a kill interrupted.
let queue = sync(".");

createServer(async (request, response) => {
  const key = basename(request.url ?? "");
  const body = await buffer(request).catch(() => null);
  if (body === null) return;
  queue = queue.then(async () => {
    if (request.method === "PUT") await write(key, body);
    const value = await readFile(key).catch(() => null);
    response.writeHead(value === null ? 404 : 200).end(value);
  });
}).listen(8080, "0.0.0.0");
