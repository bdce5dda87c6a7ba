// The steps that the console's tests share. Importing this module starts headless Chromium, and fails each test in
// which the page reports an error.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { after, afterEach, before } from 'node:test';
import { chromium } from 'playwright-core';

export const DIR = process.env.QUICKSTART_DIR;
export const read = file => readFileSync(`${DIR}/${file}`, 'utf8').trim();
export const address = (broker, section) =>
  `localhost:${read(`broker-${broker}/broker.conf`).match(new RegExp(`${section} {.* port = (\\d+)`))[1]}`;

export const RUN = Date.now().toString(36);
export const base64 = text => Buffer.from(text).toString('base64');

export const grpcurl = method => [
  '-cacert', `${DIR}/security/ca.pem`, '-cert', `${DIR}/security/client-admin/cert.pem`,
  '-key', `${DIR}/security/client-admin/key.pem`, '-d', '@', address(2, 'client'), `millrace.v1.${method}`,
];
export const grpc = (method, request) =>
  JSON.parse(execFileSync('grpcurl', grpcurl(method), { input: JSON.stringify(request) }));

let browser;
/** The page on which the steps act. */
export let page;
const violations = [];

export async function newPage() {
  const created = await browser.newPage({ ignoreHTTPSErrors: true, timezoneId: 'Asia/Tokyo' });
  created.setDefaultTimeout(Number(process.env.WAIT_SECONDS ?? 90) * 1000);
  created.on('dialog', dialog => violations.push('a payload ran') && dialog.dismiss());
  created.on('pageerror', error => violations.push(error.stack));
  // This includes everything that the content security policy blocks.
  created.on('console', message => {
    const isHttpError = message.text().startsWith('Failed to load resource');
    if (message.type() === 'error' && !isHttpError) violations.push(message.text());
  });
  return created;
}

export const open = (path, broker = 2) => page.goto(`https://${address(broker, 'http')}/#/${path}`);
export const see = (text, within = page) => within.getByText(text).filter({ visible: true }).first().waitFor();
export const click = (name, within = page) => within.getByRole('button', { name, exact: true }).click();
export const follow = name => page.getByRole('link', { name, exact: true }).first().click();
export const row = text => page.getByRole('row').filter({ hasText: text });
export const region = name => page.getByRole('region', { name, exact: true });
export const dialog = () => page.getByRole('dialog');
export const gone = locator => locator.first().waitFor({ state: 'detached' });
export const column = index => page.locator(`tbody td:nth-child(${index})`).allTextContents();

export async function fill(fields, within = page) {
  for (const [label, value] of Object.entries(fields)) {
    const control = within.getByLabel(label, { exact: true });
    const isSelect = await control.evaluate(node => node.tagName) === 'SELECT';
    await (isSelect ? control.selectOption(value) : control.fill(value));
  }
}

/** Opens the dialog of an action, fills it in and confirms it. */
export async function attempt(label, fields = {}, within = page) {
  await click(label, within);
  await fill(fields, dialog());
  await click(label, dialog());
}

export const perform = (...parameters) => attempt(...parameters).then(() => gone(dialog()));
export const logIn = (User, Password) => fill({ User, Password }).then(() => page.keyboard.press('Enter'));
export const logInAsAdmin = () => logIn('admin', read('security/admin.password')).then(() => see('User:admin'));

/** Repeats a step twice a second until the expectation is met, or fails with it. */
export async function repeatUntil(expectation, step) {
  const met = expectation.then(() => true);
  do await step(); while (!await Promise.race([met, page.waitForTimeout(500)]));
}

/** Runs the steps in another browser profile. */
export async function on(other, steps) {
  const own = page;
  page = other;
  await steps().finally(() => { page = own; });
}

before(async () => {
  browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--disable-quic', '--disable-gpu'] });
  page = await newPage();
});

afterEach(async context => {
  if (context.passed === false) console.log(page.url(), (await page.innerText('body')).slice(0, 1500));
  await page.keyboard.press('Escape');
  assert.equal(await page.locator('#app script, main img').count(), 0);
  assert.deepEqual(violations.splice(0), []);
});

after(() => browser.close());
