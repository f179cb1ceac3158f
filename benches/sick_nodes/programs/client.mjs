// client.mjs NAME=ENDPOINTS...: clients of the library etcd3, with a deadline for calls and otherwise its defaults.
// They print the events of ../journal.py.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";

const [rootCertificate, certChain, privateKey] = ["ca", "cert", "key"].map(name => readFileSync(`app/${name}.pem`));

async function work(name, endpoints) {
  const note = (kind, detail = "") => console.log(name, kind, String(detail).replaceAll("\n", " "));
  const client = new Etcd3({
    hosts: endpoints.split(","),
    credentials: { rootCertificate, certChain, privateKey },
    defaultCallOptions: call => (call.isStream ? {} : { deadline: Date.now() + 5000 }),
  });
  for (const ttl of [5, 10]) {
    const lease = client.lease(ttl).on("lost", () => note("lost", `lease${ttl}`));
    const renewed = new Promise(resolve => lease.once("keepaliveSucceeded", resolve));
    await lease.put(`held/${name}/lease${ttl}`).value("x");
    await renewed;
    note("holds", `lease${ttl}`);
  }
  const watcher = await client.watch().prefix("tick/").create();
  watcher.on("put", pair => note("tick", pair.key)).on("error", error => note("watch-failed", error));
  note("watches");
  note("ready");
  for (let number = 0; ; number++) {
    const key = `put/${name}/${number}`;
    note("calls");
    try {
      await client.put(key).value("x");
      note("put", key);
    } catch (error) {
      note("put-failed", error);
    }
    await sleep(500);
  }
}

// The library leaves some failures unhandled. Those of one client must not end the others.
process.on("unhandledRejection", error => console.error(error));
await Promise.all(process.argv.slice(2).map(argument => work(...argument.split("="))));
