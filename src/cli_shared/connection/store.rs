//! Functions for commands that send requests to the store: they parse ranges of keys and ids of leases.

pub use raftctl_admin::store_errors::refused;
use raftctl_kv::state_machine::{KeyRange, LeaseId, Order};

/// The keys from `from` on, up to the one before `to`.
///
/// # Errors
/// The range is empty.
pub fn keys_between(from: Vec<u8>, to: Option<Vec<u8>>) -> Result<KeyRange, String> {
    Ok(match to {
        None => KeyRange::new(from, [0]),
        Some(to) if to <= from => return Err("the range is empty: its end is not after its start".to_owned()),
        // As the end of a range, `[0]` means that there is no end. But the user means the key `[0]`, and the only key
        // before it is the empty one.
        Some(to) if to == [0] => KeyRange::one(from),
        Some(to) => KeyRange::new(from, to),
    })
}

/// An id as etcd's tools write it: hexadecimal.
pub fn lease_id(text: &str) -> Result<LeaseId, String> {
    match u64::from_str_radix(text.strip_prefix("0x").unwrap_or(text), 16) {
        Ok(0) => Err("0 is not a valid lease ID".to_owned()),
        Ok(id) if !text.starts_with('+') => Ok(LeaseId(id.cast_signed())),
        _ => Err("must be a hexadecimal number of at most 16 digits, such as 32695410dcc0ca06".to_owned()),
    }
}

pub fn lease_text(id: LeaseId) -> String {
    format!("{:016x}", id.0)
}

/// The sort order of keys.
pub fn order(text: &str) -> Result<Order, String> {
    Ok(match text {
        "key" => Order::Key,
        "revision" => Order::Modified,
        "created" => Order::Created,
        "version" => Order::Version,
        "value" => Order::Value,
        _ => return Err(format!("must be one of: {}", ORDERS.join(" "))),
    })
}

/// The arguments of `order`.
pub(crate) const ORDERS: [&str; 5] = ["key", "revision", "created", "version", "value"];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_its_start_and_not_its_end() {
        let between = |from: &str, to: Option<&str>| keys_between(from.into(), to.map(Into::into));
        let range = between("b", Some("d")).unwrap();
        assert_eq!(["a", "b", "c", "d"].map(|key| range.contains(key.as_bytes())), [false, true, true, false]);
        assert!(between("b", None).unwrap().contains(b"\xff\xff"));
        assert!(between("b", Some("b")).is_err() && between("b", Some("a")).is_err() && between("", Some("")).is_err());
        assert!(between("", Some("\0")).unwrap().is_one(), "only the empty key is before it");
    }

    #[test]
    fn ids_are_read_as_they_are_shown_and_as_etcd_shows_them() {
        for id in [LeaseId(1), LeaseId(i64::MAX), LeaseId(-2)] {
            assert_eq!(lease_id(&lease_text(id)), Ok(id));
            assert_eq!(lease_id(&format!("0x{:x}", id.0)), Ok(id));
        }
        for wrong in ["", "0", "+1", "-1", "xyz", "10000000000000000"] {
            assert!(lease_id(wrong).is_err(), "{wrong}");
        }
        assert!(ORDERS.iter().all(|word| order(word).is_ok()) && order("size").is_err());
    }
}
