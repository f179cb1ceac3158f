//! Drives Debian's Chromium without a window, over its debugging pipe: no port, only JSON.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use base64::Engine as _;
use serde_json::{Value, json};

use crate::common::wait_until;

/// Chromium's error code for a script that it cannot run, such as when the page is replaced during the call.
const SERVER_ERROR: i32 = -32000;

pub struct Browser {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    session: Option<String>,
    calls: u64,
    /// Errors that the page has reported.
    complaints: Vec<String>,
    _profile: tempfile::TempDir,
}

impl Browser {
    /// Starts a browser with one empty page.
    pub fn start() -> Browser {
        let profile = tempfile::tempdir().expect("a temporary directory can be made");
        // Chromium reads from descriptor 3 and writes to 4.
        let script = "exec chromium --headless --disable-gpu --disable-quic --no-first-run --disable-extensions \
            --disable-popup-blocking \
            --disable-background-networking --disable-component-update --disable-sync --remote-debugging-pipe \
            --user-data-dir=\"$0\" \"$@\" about:blank 3<&0 4>&1 0</dev/null 1>/dev/null 2>/dev/null";
        let mut child = Command::new("/bin/sh")
            .args(["-c", script])
            .arg(profile.path())
            // As root, Chromium does not start with its sandbox.
            .args(rustix::process::geteuid().is_root().then_some("--no-sandbox"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a shell runs");
        let input = child.stdin.take().expect("it is piped");
        let output = BufReader::new(child.stdout.take().expect("it is piped"));
        let (session, calls, complaints) = (None, 0, Vec::new());
        let mut browser = Browser { child, input, output, session, calls, complaints, _profile: profile };
        let targets = browser.call("Target.getTargets", json!({}));
        let pages = targets["targetInfos"].as_array().expect("a list");
        let page = pages.iter().find(|target| target["type"] == "page").expect("it opens one")["targetId"].clone();
        let attached = browser.call("Target.attachToTarget", json!({"targetId": page, "flatten": true}));
        browser.session = attached["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Log"] {
            browser.call(&format!("{domain}.enable"), json!({}));
        }
        browser
    }

    pub fn resize(&mut self, width: u32, height: u32, is_dark: bool) {
        let size = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", size);
        let scheme = if is_dark { "dark" } else { "light" };
        self.call(
            "Emulation.setEmulatedMedia",
            json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]}),
        );
    }

    pub fn open(&mut self, url: &str) {
        self.call("Page.navigate", json!({"url": url}));
        self.wait("document.readyState == 'complete'");
    }

    /// Opens a page anew, even if only the end of its address differs, and waits until it shows a story.
    pub fn load(&mut self, url: &str) {
        self.open("about:blank");
        self.open(url);
        self.wait("story && $('#clock').textContent");
    }

    /// Opens another page in front of this one, as users do with a new tab.
    pub fn hide(&mut self) {
        // The browser itself opens pages, so this call names no page.
        let session = self.session.take();
        self.call("Target.createTarget", json!({"url": "about:blank"}));
        self.session = session;
        self.wait("document.hidden");
    }

    pub fn show(&mut self) {
        self.call("Page.bringToFront", json!({}));
        self.wait("!document.hidden");
    }

    /// Clicks the middle of an element with the mouse, so a button that is hidden or covered does not react.
    pub fn click(&mut self, selector: &str) {
        let middle = format!(
            "(({{ x, y, width, height }}) => JSON.stringify([x + width / 2, y + height / 2]))\
             ($({}).getBoundingClientRect())",
            json!(selector)
        );
        let [x, y]: [f64; 2] = serde_json::from_str(&self.text(&middle)).expect("two numbers");
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1});
            self.call("Input.dispatchMouseEvent", event);
        }
    }

    /// Runs a script in the page.
    pub fn run(&mut self, script: &str) {
        self.text(&format!("{{ {script}; }} ''"));
    }

    /// The value of an expression, which must be a text.
    pub fn text(&mut self, expression: &str) -> String {
        self.evaluate(expression).unwrap_or_else(|error| panic!("{expression}: {error}"))
    }

    /// Waits until a condition holds in the page, which may still be loading, or be replaced by another page.
    pub fn wait(&mut self, condition: &str) {
        let script = format!("(() => {{ try {{ return String(!!({condition})) }} catch {{ return 'false' }} }})()");
        wait_until(condition, || match self.evaluate(&script) {
            Ok(holds) => holds == "true",
            Err(error) if error["code"] == SERVER_ERROR => false,
            Err(error) => panic!("{condition}: {error}"),
        });
    }

    /// A screenshot, as a PNG.
    pub fn picture(&mut self) -> Vec<u8> {
        let picture = self.call("Page.captureScreenshot", json!({}));
        let text = picture["data"].as_str().expect("a text");
        base64::engine::general_purpose::STANDARD.decode(text).expect("base64")
    }

    pub fn complaints(&self) -> Vec<String> {
        self.complaints.clone()
    }

    /// The error is the browser's. An exception in the expression fails the test.
    fn evaluate(&mut self, expression: &str) -> Result<String, Value> {
        let answer = self.try_call("Runtime.evaluate", json!({"expression": expression, "returnByValue": true}))?;
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {}", answer["exceptionDetails"]);
        Ok(answer["result"]["value"].as_str().unwrap_or_else(|| panic!("{expression}: {answer}")).to_owned())
    }

    fn call(&mut self, method: &str, params: Value) -> Value {
        self.try_call(method, params).unwrap_or_else(|error| panic!("{method}: {error}"))
    }

    fn try_call(&mut self, method: &str, params: Value) -> Result<Value, Value> {
        self.calls += 1;
        let mut message = json!({"id": self.calls, "method": method, "params": params});
        if let Some(session) = &self.session {
            message["sessionId"] = session.clone().into();
        }
        self.input.write_all(format!("{message}\0").as_bytes()).expect("the browser runs");
        loop {
            let mut answer = Vec::new();
            self.output.read_until(0, &mut answer).expect("the browser runs");
            answer.pop();
            let mut answer: Value = serde_json::from_slice(&answer).expect("JSON");
            if answer["id"] == self.calls {
                return if answer["error"].is_null() {
                    Ok(answer["result"].take())
                } else {
                    Err(answer["error"].take())
                };
            }
            if ["Runtime.exceptionThrown", "Log.entryAdded"].iter().any(|kind| answer["method"] == *kind) {
                self.complaints.push(answer["params"].to_string());
            }
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
