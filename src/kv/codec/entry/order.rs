//! The field of a command that has its `WriteOrder`. The client appends it, and the leader removes it before the command
//! enters the log.

use bytes::{BufMut, Bytes, BytesMut};
use prost::encoding::{encode_varint, encoded_len_varint};

use super::{CommandFields, EntryError, take_bytes, take_varint, usual_put};
use crate::api::{PREDECESSORS_MAX, WriteOrder};

/// Protobuf key of the packed numbers with the field number 42.
const ORDER_KEY: [u8; 2] = [0xd2, 0x02];

/// Appends the number of the attempt, and the distance back to each of its predecessors.
pub fn append_order(order: &WriteOrder, out: &mut BytesMut) {
    let numbers = || core::iter::once(order.attempt).chain(order.after.iter().map(|earlier| order.attempt - earlier));
    out.put_slice(&ORDER_KEY);
    encode_varint(numbers().map(encoded_len_varint).sum::<usize>() as u64, out);
    numbers().for_each(|number| encode_varint(number, out));
}

/// Removes the order from a command, if it has one.
///
/// # Errors
/// The command or its order is malformed.
pub fn take_order(command: &mut Bytes) -> Result<Option<WriteOrder>, EntryError> {
    let mut rest = usual_put(command).map_or(&command[..], |(_, _, rest)| rest);
    let mut others = CommandFields::default();
    while !rest.is_empty() {
        if let Some(mut behind) = rest.strip_prefix(&ORDER_KEY) {
            let order = decode_order(take_bytes(&mut behind)?)?;
            *command = [&command[..command.len() - rest.len()], behind].concat().into();
            return Ok(Some(order));
        }
        others.take_one(&mut rest)?;
    }
    Ok(None)
}

fn decode_order(mut numbers: &[u8]) -> Result<WriteOrder, EntryError> {
    let mut order = WriteOrder { attempt: take_varint(&mut numbers)?, after: Vec::new() };
    while !numbers.is_empty() {
        match order.attempt.checked_sub(take_varint(&mut numbers)?) {
            Some(earlier) if order.after.len() < PREDECESSORS_MAX => order.after.push(earlier),
            _ => return Err(EntryError::Malformed(format!("a write follows at most {PREDECESSORS_MAX} earlier ones"))),
        }
    }
    Ok(order)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{append_author, encode_command};
    use super::*;
    use crate::state_machine::{Command, Operation};

    proptest! {
        #[test]
        fn a_command_loses_only_its_order(attempt in 300_u64.., distances: Vec<u8>, is_put: bool, noise: Vec<u8>) {
            let order = WriteOrder { attempt, after: distances.iter().map(|back| attempt - u64::from(*back)).collect() };
            let value = [&ORDER_KEY[..], &noise].concat();
            let operation = if is_put { Operation::Put { value } } else { Operation::Append { value } };
            let mut logged = BytesMut::new();
            encode_command(&Command { key: b"k".to_vec(), operation }, &mut logged);
            let mut sent = logged.clone();
            append_order(&order, &mut sent);
            append_author("shop", &mut sent);
            append_author("shop", &mut logged);
            let mut command = sent.freeze();
            prop_assert_eq!(take_order(&mut command), Ok(Some(order)));
            prop_assert_eq!(take_order(&mut command), Ok(None));
            prop_assert_eq!(command, logged.freeze());

            let mut arbitrary = Bytes::from([&ORDER_KEY[..], &noise].concat());
            let length = arbitrary.len();
            prop_assert_eq!(take_order(&mut arbitrary).is_ok(), arbitrary.len() < length);
        }
    }
}
