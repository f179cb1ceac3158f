//! An identity as a Kubernetes Secret: `cert issue --out -` prints one, and `context add --identity -` reads one.

use std::io::Read;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_diagnostic::advice::{Advice, raftctl, shell};
use raftctl_diagnostic::{Code, Failure};
use raftctl_transport::identity::{Identity, Subject};
use serde_json::{Value, json};

use crate::base::files::{text_in, write_file};
use crate::text::hints::issue_options;

/// Largest input that is read. A Secret holds at most 1 MiB before it is encoded.
const BYTES_MAX: u64 = 2 * 1024 * 1024;

const FILES: [&str; 3] = ["ca.pem", "cert.pem", "key.pem"];

/// For an identity that the cluster keeps in a Secret.
pub const MANAGED_ADVICE: &str =
    "the leader renews it in its Secret, and logs why if it cannot; mount that Secret without `subPath`";

/// The Secret with the files of the identity of the client `name`.
pub fn encode(name: &str, identity: &Identity) -> Value {
    let name = name.to_lowercase().replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    let name = format!("raftctl-{name}");
    let encoded = |(file, content, _): (&str, Vec<u8>, u32)| (file.to_owned(), STANDARD.encode(content).into());
    let data: serde_json::Map<_, _> = identity.files().into_iter().map(encoded).collect();
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name.trim_end_matches('-')}, "data": data})
}

/// Writes the identity of a Secret in JSON or YAML to a directory. No error quotes the input, which has a private key.
///
/// # Errors
/// The input is no such Secret, or the directory cannot be written.
pub fn unpack(stdin: impl Read, directory: &Path) -> Result<(), Failure> {
    let invalid = |cause: &str| {
        let issue = raftctl("cert issue").with("--role ROLE --name NAME --out -");
        Failure::new(Code::InvalidIdentity, "stdin has no identity").cause(cause).fix(("pipe in the output of ", issue))
    };
    let mut bytes = Vec::new();
    stdin.take(BYTES_MAX).read_to_end(&mut bytes).map_err(|error| invalid(&error.to_string()))?;
    if bytes.is_empty() {
        return Err(invalid("it is empty; perhaps the command before the pipe has failed"));
    }
    let secret: Value = raftctl_inspect::yaml::from_str(&text_in("stdin", &bytes)?)
        .map_err(|_| invalid("it is not one Kubernetes Secret; `kubectl exec -t` would mix messages into it"))?;
    FILES.iter().try_for_each(|name| {
        let content = secret["data"][name].as_str().and_then(|text| STANDARD.decode(text).ok());
        let content =
            content.ok_or_else(|| invalid(&format!("it is not a Kubernetes Secret with {name} in base64")))?;
        write_file(&directory.join(name), &content)
    })
}

/// How to replace a client's identity if `directory` is a mounted Secret, which its holder cannot write.
pub fn replacement(identity: &Identity, directory: &Path) -> Option<Advice> {
    if identity.facts().is_managed {
        return Some(MANAGED_ADVICE.into());
    }
    let Subject::Client { role, name } = identity.subject() else { return None };
    let options = issue_options(role.word(), name, &identity.facts().prefix_list(), identity.facts().may_back_up);
    let issue = format!("raftctl cert issue {options} --days 365 --out -");
    // The kubelet swaps this link to update all files at once.
    let is_mounted = directory.join("..data").is_symlink();
    is_mounted
        .then(|| ("replace its Secret: ", shell(format!("kubectl exec POD -- {issue} | kubectl apply -f -"))).into())
}
