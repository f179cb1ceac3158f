//! A transaction in the payload of a record: conditions, and two lists of steps. Each step is encoded like a single
//! command.

use bytes::BytesMut;
use prost::Message;

use super::{
    CommandFields, EntryError, OperationCode, VARINT_BYTES_MAX, command_bytes_max, decode_fields, encode_command,
    malformed, operation,
};
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::{message, one_of};
use crate::state_machine::{CommandRef, Condition, Step, Test, Transaction};

/// Bytes that `encode_transaction` appends at most.
pub(super) fn transaction_bytes_max(transaction: &Transaction) -> usize {
    const PART: usize = 1 + VARINT_BYTES_MAX;
    let condition = |condition: &Condition| {
        let value_bytes = match &condition.test {
            Test::Value(value) => value.len(),
            Test::Revision(_) | Test::Version(_) | Test::Exists(_) => 0,
        };
        condition.key.len() + value_bytes + 4 * PART
    };
    let step = |step: &Step| match step {
        Step::Get { key } => key.len() + 3 * PART,
        Step::Write(command) => command_bytes_max(command) + PART,
    };
    let Transaction { conditions, then, otherwise } = transaction;
    let bytes: usize = conditions.iter().map(condition).chain(then.iter().chain(otherwise).map(step)).sum();
    bytes + 2 * PART
}

pub(super) fn encode_transaction(transaction: &Transaction, out: &mut BytesMut) {
    let inner = TransactionMessage {
        conditions: transaction.conditions.clone().to_message(),
        then: transaction.then.iter().map(encode_step).collect(),
        otherwise: transaction.otherwise.iter().map(encode_step).collect(),
    };
    let (operation, inner) = (OperationCode::Transaction as i32, inner.encode_to_vec());
    CommandFields { operation, transaction: Some(&inner), ..CommandFields::default() }.encode(out);
}

/// # Errors
/// The bytes are not a transaction, or it exceeds the limits of transactions.
pub(super) fn decode_transaction(bytes: &[u8]) -> Result<Transaction, EntryError> {
    let message = TransactionMessage::decode(bytes).map_err(malformed)?;
    let steps = |list: Vec<Vec<u8>>| list.iter().map(|bytes| decode_step(bytes)).collect::<Result<Vec<_>, _>>();
    let conditions = Convert::from_message(message.conditions)?;
    let transaction = Transaction { conditions, then: steps(message.then)?, otherwise: steps(message.otherwise)? };
    transaction.check().map_err(|error| EntryError::Malformed(format!("this is not a transaction: {error}")))?;
    Ok(transaction)
}

fn encode_step(step: &Step) -> Vec<u8> {
    let mut out = BytesMut::new();
    match step {
        Step::Get { key } => {
            let operation = OperationCode::Get as i32;
            CommandFields { operation, key, ..CommandFields::default() }.encode(&mut out);
        }
        Step::Write(command) => encode_command(command, &mut out),
    }
    out.to_vec()
}

fn decode_step(bytes: &[u8]) -> Result<Step, EntryError> {
    let fields = decode_fields(bytes)?;
    if fields.operation == OperationCode::Get as i32 {
        return Ok(Step::Get { key: fields.key.to_vec() });
    }
    let command = CommandRef { key: fields.key, operation: operation(&fields)? };
    Ok(Step::Write(command.to_command()))
}

convert! { Condition = ConditionMessage {
    [test] (Condition { key, test }) = (ConditionMessage { key, test: Some(test) }),
} }

convert! { Test = TestMessage {
    (Test::Value(value)) = (TestMessage::Value(value)),
    (Test::Revision(revision)) = (TestMessage::Revision(revision)),
    (Test::Version(version)) = (TestMessage::Version(version)),
    (Test::Exists(exists)) = (TestMessage::Exists(exists)),
} }

message! { TransactionMessage {
    conditions: message repeated<ConditionMessage> = 1,
    /// Each is encoded like a command.
    then: bytes repeated = 2,
    otherwise: bytes repeated = 3,
} }

message! { ConditionMessage {
    key: bytes = 1,
    test: (oneof(TestMessage), tags(2, 3, 4, 5)) Option<TestMessage>,
} }

one_of! { TestMessage {
    Value: bytes = 2,
    Revision: uint64 = 3,
    Version: uint64 = 4,
    Exists: bool = 5,
} }

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::super::record::Kind;
    use super::super::{
        Entry, append_session, append_stamp, decode_entry, decode_write, encode_update, encoded_bytes_max, tests,
    };
    use super::*;
    use crate::state_machine::{Operation, SessionId, SessionTag, Update, UpdateRef};

    fn any_transaction() -> impl Strategy<Value = Transaction> {
        let bytes = || proptest::collection::vec(any::<u8>(), 0..40);
        let test = prop_oneof![
            bytes().prop_map(Test::Value),
            any::<u64>().prop_map(Test::Revision),
            any::<u64>().prop_map(Test::Version),
            any::<bool>().prop_map(Test::Exists),
        ];
        let condition = (bytes(), test).prop_map(|(key, test)| Condition { key, test });
        let step =
            || prop_oneof![bytes().prop_map(|key| Step::Get { key }), tests::any_command().prop_map(Step::Write)];
        let steps = || proptest::collection::vec(step(), 0..4);
        (proptest::collection::vec(condition, 0..4), steps(), steps())
            .prop_map(|(conditions, then, otherwise)| Transaction { conditions, then, otherwise })
            .prop_filter("steps go together", |transaction| transaction.check().is_ok())
    }

    proptest! {
        #[test]
        fn a_transaction_reads_back_as_it_was_written(transaction in any_transaction()) {
            let update = Update::Transaction(transaction.clone());
            let mut bytes = BytesMut::new();
            encode_update(&update, &mut bytes);
            prop_assert!(bytes.len() <= encoded_bytes_max(&update));
            let tag = SessionTag { session: SessionId(7), serial: 3, awaited_from: 1, opened_ms: 5 };
            append_session(tag, &mut bytes);
            append_stamp(9, &mut bytes);
            let write = decode_write(&bytes);
            prop_assert_eq!(write.as_ref().map(|write| (write.session, write.elapsed_ms)), Ok((Some(tag), 9)));
            prop_assert_eq!(write.map(|write| write.update.to_update()), Ok(update));
            prop_assert_eq!(decode_entry(Kind::Command, &bytes), Ok(Entry::Transaction(transaction)));
        }

        #[test]
        fn damaged_transactions_are_read_or_refused(
            transaction in any_transaction(),
            changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        ) {
            let mut bytes = BytesMut::new();
            encode_transaction(&transaction, &mut bytes);
            for (at, byte) in changes {
                let at = at.index(bytes.len());
                bytes[at] = byte;
            }
            if let Ok(write) = decode_write(&bytes)
                && let UpdateRef::Transaction(read) = write.update
            {
                prop_assert_eq!(read.check(), Ok(()));
            }
        }
    }

    #[test]
    fn steps_that_do_not_go_together_are_refused_when_they_are_read() {
        let put = Step::Write(crate::state_machine::Command { key: b"k".to_vec(), operation: Operation::Delete });
        let transaction = Transaction { then: vec![put.clone(), put], ..Transaction::default() };
        let mut bytes = BytesMut::new();
        encode_transaction(&transaction, &mut bytes);
        assert!(matches!(decode_write(&bytes), Err(EntryError::Malformed(why)) if why.contains("step 2")));
    }

    #[test]
    fn a_get_alone_is_no_write() {
        let bytes = encode_step(&Step::Get { key: b"k".to_vec() });
        assert_eq!(decode_write(&bytes), Err(EntryError::UnknownCommand));
    }
}
