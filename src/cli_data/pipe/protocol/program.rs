//! Calls and reads of the program that the nodes run.

use raftctl_client::{DataReply, DataRequest};
use raftctl_diagnostic::Code;
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_node::program::lines::as_json;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{Fields, PipeRequest, refusal, unexpected};

/// An answer of the program. It is printed as the program has written it: a `Value` would round large numbers.
#[derive(Serialize)]
struct CalledLine<'a> {
    /// Absent if the nodes no longer keep the answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'a RawValue>,
    at: u64,
    id: &'a Value,
    node: &'a str,
    ok: bool,
    /// Absent for a read, as is `term`.
    #[serde(skip_serializing_if = "Option::is_none")]
    revision: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    term: Option<u64>,
}

impl Fields {
    /// With `read`, the program gets the request without a log entry.
    pub(super) fn call(&mut self) -> Result<PipeRequest, String> {
        let request = self.texts.remove("request").ok_or("`request` is missing")?;
        let request = as_json(request.get());
        if !self.flag("read")? {
            return Ok(DataRequest::call_program(request).into());
        }
        Ok(self.read(DataRequest::read_program(request))?.into())
    }
}

/// The line with the answer of the program, to a call or to a read.
pub(crate) fn answered(id: &Value, reply: &DataReply, answer: Option<&ProgramAnswer>) -> String {
    let (at, node) = (reply.at.0, &reply.node);
    let (revision, term) = (reply.term.map(|_| at), reply.term.map(|term| term.0));
    with_answer(CalledLine { answer: None, at, id, node, ok: true, revision, term }, answer)
}

fn with_answer<'a>(mut line: CalledLine<'a>, answer: Option<&'a ProgramAnswer>) -> String {
    match answer {
        None => {}
        Some(ProgramAnswer::Done(json)) => match serde_json::from_slice(json) {
            Ok(answer) => line.answer = Some(answer),
            Err(_) => return unexpected(line.id).to_string(),
        },
        Some(ProgramAnswer::Failed(because)) => return refused(&line, Code::CallFailed, because),
        Some(ProgramAnswer::Skipped(because)) => return refused(&line, Code::CallSkipped, because),
    }
    serde_json::to_string(&line).expect("numbers, text and JSON make a line")
}

/// The program has answered with an error, or all nodes have skipped the call.
fn refused(line: &CalledLine<'_>, code: Code, because: &str) -> String {
    let mut answer = refusal(line.id, "condition", code, because, false);
    (answer["at"], answer["node"]) = (json!(line.at), json!(line.node));
    answer.to_string()
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::Consistency;
    use raftctl_raft::Index;

    use super::super::parse;
    use super::*;

    #[test]
    fn the_program_gets_the_request_as_it_was_typed() {
        let text = r#"{"b": 123456789012345678901234567890, "a": 1.0}"#;
        let request = |end: &str| parse(format!(r#"{{"op":"call","request":{text}{end}}}"#).as_bytes());
        let call = DataRequest::call_program(text.as_bytes().to_vec());
        assert_eq!(request("").unwrap().request, call.into());
        let read = DataRequest::read_program(text.as_bytes().to_vec()).reading(Consistency::Linearizable, Index(7));
        assert_eq!(request(r#","read":true,"at_least":7"#).unwrap().request, read.into());
        assert_eq!(
            request(r#","at_least":7"#).unwrap_err().message,
            "`at_least` does not go with the other fields of this call"
        );
        assert_eq!(parse(br#"{"op":"call"}"#).unwrap_err().message, "`request` is missing");
        assert_eq!(parse(br#"{"op":"ping","request":1}"#).unwrap_err().message, "`request` is not a field of ping");
    }

    #[test]
    fn callers_get_the_answer_as_the_program_has_written_it() {
        let id = json!(1);
        let line =
            || CalledLine { answer: None, at: 6, id: &id, node: "n1", ok: true, revision: Some(6), term: Some(2) };
        let exact = ProgramAnswer::Done(b"123456789012345678901234567890".to_vec());
        let expected =
            r#"{"answer":123456789012345678901234567890,"at":6,"id":1,"node":"n1","ok":true,"revision":6,"term":2}"#;
        assert_eq!(with_answer(line(), Some(&exact)), expected);
        assert_eq!(with_answer(line(), None), r#"{"at":6,"id":1,"node":"n1","ok":true,"revision":6,"term":2}"#);
        let failed = with_answer(line(), Some(&ProgramAnswer::Failed("ann has 90".to_owned())));
        let failed: Value = serde_json::from_str(&failed).unwrap();
        assert_eq!((&failed["error"], &failed["message"]), (&json!("condition"), &json!("ann has 90")));
    }
}
