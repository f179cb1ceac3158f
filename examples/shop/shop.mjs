// Takes a lock, adds each number on stdin to a key, and watches that key, while nodes fail.
//
// docs/develop/nodejs.md says how to run it.
//
// The library's `watch` and `lease` are tied to one client, which cannot load a new certificate. So this program uses
// their streams directly.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";

const ENDPOINTS = ["https://localhost:23791", "https://localhost:23792", "https://localhost:23793"];
const STOCK = "shop/stock";

function readFiles() {
  return ["ca", "cert", "key"].map(name => readFileSync(`app/${name}.pem`));
}

// With this header, a node without a leader refuses requests, and ends watches.
function requireLeader(call) {
  call.metadata.set("hasleader", "true");
  return call;
}

function connect([rootCertificate, certChain, privateKey]) {
  return new Etcd3({
    hosts: ENDPOINTS,
    credentials: { rootCertificate, certChain, privateKey },
    grpcOptions: {
      "grpc.keepalive_time_ms": 10_000,
      "grpc.keepalive_timeout_ms": 5000,
      callInvocationTransformer: requireLeader,
    },
    defaultCallOptions: call => (call.isStream ? {} : { deadline: Date.now() + 5000 }),
    // By default, the library repeats every failed request, even a write that may have been applied.
    faultHandling: { global: { execute: request => request() } },
  });
}

let used = readFiles();
let client = connect(used);
let watchStream;

// Connects again if the files were renewed.
function reload() {
  const files = readFiles();
  if (files.join() === used.join()) return;
  const old = client;
  client = connect(files);
  used = files;
  watchStream?.cancel();
  old.close();
}

function fail(reason) {
  console.error(reason);
  process.exit(1);
}

// Tries a request for 30 seconds. The request must be safe to repeat.
async function retry(request) {
  const deadline = Date.now() + 30_000;
  while (Date.now() < deadline) {
    try {
      return await request();
    } catch (error) {
      console.error(`retrying: ${error.message}`);
      await sleep(200);
    }
  }
  fail("the cluster does not answer");
}

// Prints every change after this revision.
async function watch(revision) {
  for (;;) {
    watchStream = await retry(() => client.watchClient.watch());
    watchStream.write({ create_request: { key: Buffer.from(STOCK), start_revision: String(BigInt(revision) + 1n) } });
    try {
      for await (const response of watchStream) {
        if (response.canceled) fail(`the watch cannot resume: ${JSON.stringify(response)}`);
        for (const event of response.events) {
          console.log(`watched: ${event.kv.value}`);
          revision = event.kv.mod_revision;
        }
      }
    } catch (error) {
      console.error(`resuming the watch: ${error.message}`);
    }
    await sleep(200);
  }
}

async function renew(id) {
  const isRenewed = async () => {
    const stream = await client.leaseClient.leaseKeepAlive({ deadline: Date.now() + 5000 });
    stream.write({ ID: id });
    const [response] = await once(stream, "data", { signal: AbortSignal.timeout(5000) });
    stream.end();
    return Number(response.TTL) > 0;
  };
  while (await retry(isRenewed)) await sleep(10_000);
  fail("lost the lock");
}

// Joins the queue below `shop/lock/`, and returns the own key once it is the oldest.
async function lock() {
  const { ID: id } = await retry(() => client.leaseClient.leaseGrant({ TTL: 60 }));
  renew(id);
  const key = `shop/lock/${BigInt(id).toString(16)}`;
  await retry(() => client.if(key, "Create", "==", 0).then(client.put(key).value("").lease(id)).commit());
  for (;;) {
    const [oldest] = await retry(() => client.getAll().prefix("shop/lock/").sort("Create", "Ascend").limit(1).keys());
    if (oldest === key) return key;
    await sleep(1000);
  }
}

async function add(amount, lockKey) {
  const [found] = (await retry(() => client.get(STOCK).exec())).kvs;
  const response = await retry(() =>
    client
      .if(lockKey, "Create", ">", 0)
      .and(STOCK, "Mod", "==", found?.mod_revision ?? 0)
      .then(client.put(STOCK).value(String(BigInt(String(found?.value ?? 0)) + amount)))
      .else(client.get(lockKey))
      .commit(),
  );
  // If a condition fails although the lock is still held, an earlier attempt was applied.
  if (!response.succeeded && response.responses[0].response_range.kvs.length === 0) fail("lost the lock");
}

setInterval(() => retry(reload), 1000);
watch((await retry(() => client.get(STOCK).exec())).header.revision);
const lockKey = await lock();
console.log("locked");
for await (const line of createInterface({ input: process.stdin })) {
  await add(BigInt(line), lockKey);
}
await retry(() => client.delete().key(lockKey).exec());
process.exit(0);
