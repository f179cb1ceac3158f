// Reads lines of `PORT DIRECTORY`, requests /version with that identity, and prints `ok` or the error.
const fs = require('node:fs');
const https = require('node:https');
const readline = require('node:readline');

readline.createInterface({ input: process.stdin }).on('line', async (line) => {
  const [, port, identity] = line.match(/(\d+) (.*)/);
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => fs.readFileSync(`${identity}/${name}.pem`));
  const options = { host: 'localhost', family: 4, port, path: '/version', ca, cert, key, agent: false };
  const result = new Promise((resolve) => {
    https
      .get(options, (response) => resolve(response.resume().statusCode === 200 ? 'ok' : response.statusMessage))
      .on('error', (error) => resolve(error.code));
  });
  console.log(await result);
});
