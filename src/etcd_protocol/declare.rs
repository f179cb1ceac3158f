//! Declares the messages of the API with a line for each field, as etcd's protocol files do. The line gives the field
//! its protobuf form and its JSON form.

/// Rust types under the names of their protobuf types. The modules `optional` and `repeated` have the types of fields
/// with these labels.
#[allow(non_camel_case_types, reason = "protobuf has these names")]
pub(crate) mod types {
    pub type bool = core::primitive::bool;
    pub type bytes = Vec<u8>;
    pub type int64 = i64;
    pub type string = String;
    pub type uint32 = u32;
    pub type uint64 = u64;
    pub type message<T> = T;

    pub mod optional {
        pub type message<T> = Option<T>;
    }

    pub mod repeated {
        pub type bytes = Vec<super::bytes>;
        pub type string = Vec<String>;
        pub type message<T> = Vec<T>;
    }
}

/// Declares a message. Each field has its protobuf type, as in `limit: int64 = 3`. A label follows the type, as in
/// `kvs: message repeated<KeyValue> = 2`. If the field has another name in JSON, that name follows the one in Rust.
///
/// A field that cannot be declared in this way has the attribute for `prost` in parentheses, its Rust type, and in
/// brackets the type that determines its JSON form.
macro_rules! message {
    ($(#[$about:meta])* $name:ident { $(
        $(#[$doc:meta])*
        $field:ident $($json:literal)?:
            $(($($attribute:tt)+) $given:ty [$form:ty])?
            $($kind:ident $($label:ident)? $(<$of:ident>)?)?
            $(= $tag:tt)?,
    )* }) => {
        $(#[$about])*
        #[derive(Clone, PartialEq, prost::Message)]
        pub struct $name { $(
            $(#[$doc])*
            #[prost($($($attribute)+,)? $($kind, $($label,)?)? $(tag = $tag)?)]
            pub $field: $($given)? $($crate::declare::types::$($label::)?$kind$(<$of>)?)?,
        )* }

        impl $crate::json::Described for $name {
            fn shape() -> &'static $crate::Shape {
                static SHAPE: $crate::Shape = $crate::Shape::new(&[$(
                    $crate::json::Field::of::<
                        $($form)? $($crate::declare::types::$($label::)?$kind$(<$of>)?)?
                    >([$($tag,)? 0][0], [$($json,)? stringify!($field)][0]),
                )*]);
                &SHAPE
            }
        }

        impl $crate::json::Form for $name {
            const KIND: $crate::json::Kind =
                $crate::json::Kind::Message(<$name as $crate::json::Described>::shape);
        }
    };
}

/// Declares a protobuf `oneof`. Its fields are written as in `message`.
macro_rules! one_of {
    ($name:ident { $(
        $(#[$doc:meta])*
        $field:ident $json:literal:
            $(($($attribute:tt)+) $given:ty [$form:ty])? $($kind:ident $(<$of:ident>)?)? = $tag:tt,
    )* }) => {
        #[derive(Clone, PartialEq, prost::Oneof)]
        pub enum $name { $(
            $(#[$doc])*
            #[prost($($($attribute)+,)? $($kind,)? tag = $tag)]
            $field($($given)? $($crate::declare::types::$kind$(<$of>)?)?),
        )* }

        impl $crate::json::Form for $name {
            const KIND: $crate::json::Kind = $crate::json::Kind::OneOf(&[$(
                $crate::json::Field::of::<
                    $($form)? $($crate::declare::types::$kind$(<$of>)?)?
                >($tag, $json),
            )*]);
        }
    };
}

/// Declares an enumeration with the names that its values have in JSON. The numbers begin with zero.
macro_rules! enumeration {
    ($name:ident { $($value:ident $json:literal = $number:tt,)* }) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
        pub enum $name { $($value = $number,)* }

        impl $crate::json::Form for $name {
            const KIND: $crate::json::Kind = $crate::json::Kind::Enum(&[$($json),*]);
        }
    };
}

pub(crate) use {enumeration, message, one_of};
