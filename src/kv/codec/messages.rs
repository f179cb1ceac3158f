//! Declares protobuf messages with a line for each field, as a `.proto` file does. Tags are part of a format: they are
//! never changed or used again.

/// Rust types by the names of their protobuf types. The modules `optional` and `repeated` have those of fields with
/// these labels.
#[allow(non_camel_case_types, reason = "protobuf has these names")]
pub(super) mod kinds {
    pub(in crate::codec) type bool = core::primitive::bool;
    pub(in crate::codec) type bytes = Vec<u8>;
    pub(in crate::codec) type fixed64 = u64;
    pub(in crate::codec) type int32 = i32;
    pub(in crate::codec) type int64 = i64;
    pub(in crate::codec) type sint64 = i64;
    pub(in crate::codec) type string = String;
    pub(in crate::codec) type uint32 = u32;
    pub(in crate::codec) type uint64 = u64;
    pub(in crate::codec) type message<T> = T;

    pub(in crate::codec) mod boxed {
        pub(in crate::codec) type message<T> = Box<T>;
    }

    pub(in crate::codec) mod optional {
        pub(in crate::codec) type bool = Option<super::bool>;
        pub(in crate::codec) type bytes = Option<super::bytes>;
        pub(in crate::codec) type double = Option<f64>;
        pub(in crate::codec) type int64 = Option<i64>;
        pub(in crate::codec) type string = Option<String>;
        pub(in crate::codec) type uint32 = Option<u32>;
        pub(in crate::codec) type uint64 = Option<u64>;
        pub(in crate::codec) type message<T> = Option<T>;

        pub(in crate::codec) mod boxed {
            pub(in crate::codec) type message<T> = Option<Box<T>>;
        }
    }

    pub(in crate::codec) mod repeated {
        pub(in crate::codec) type bytes = Vec<super::bytes>;
        pub(in crate::codec) type int64 = Vec<i64>;
        pub(in crate::codec) type string = Vec<String>;
        pub(in crate::codec) type uint64 = Vec<u64>;
        pub(in crate::codec) type message<T> = Vec<T>;
    }
}

/// Declares a message. Each field has its protobuf type, as in `name: string = 1`. A label follows the type, as in
/// `ids: uint64 repeated = 2`, and the name of an inner message follows the label, as in
/// `next: message optional<NextMessage> = 3`. A field that cannot be written like this has the attribute for `prost` in
/// brackets, and then its Rust type.
///
/// `Ours = Name { … }` also converts the message to and from `Ours`, a type whose fields have the same names. So a new
/// field needs one line. Fields that only the message has follow as `and { … }`; the conversion leaves them empty.
macro_rules! message {
    ($ours:ident = $name:ident { $(
        $(#[$doc:meta])*
        $field:ident: $kind:ident $($label:ident)* $(<$of:ident>)? = $tag:tt,
    )* } $(and { $(
        $(#[$other_doc:meta])*
        $other:ident: $other_kind:ident $($other_label:ident)* $(<$other_of:ident>)? = $other_tag:tt,
    )* })?) => {
        $crate::codec::messages::message! { $name {
            $($(#[$doc])* $field: $kind $($label)* $(<$of>)? = $tag,)*
            $($($(#[$other_doc])* $other: $other_kind $($other_label)* $(<$other_of>)? = $other_tag,)*)?
        } }

        impl $crate::codec::convert::Convert<$name> for $ours {
            fn to_message(self) -> $name {
                $name {
                    $($field: $crate::codec::convert::Convert::to_message(self.$field),)*
                    $($($other: Default::default(),)*)?
                }
            }

            fn from_message(message: $name) -> Result<$ours, $crate::codec::EntryError> {
                Ok($ours { $($field: $crate::codec::convert::Convert::from_message(message.$field)?),* })
            }
        }
    };
    ($(#[$about:meta])* $name:ident { $(
        $(#[$doc:meta])*
        $field:ident:
            $(($($attribute:tt)+) $given:ident $(<$inner:ident>)?)?
            $($kind:ident $($label:ident)* $(<$of:ident>)?)?
            $(= $tag:tt)?,
    )* }) => {
        $(#[$about])*
        #[derive(Clone, PartialEq, prost::Message)]
        pub(in crate::codec) struct $name { $(
            $(#[$doc])*
            #[prost($($($attribute)+,)? $($kind, $($label,)*)? $(tag = $tag)?)]
            pub(in crate::codec) $field:
                $($given $(<$inner>)?)? $($crate::codec::messages::kinds::$($label::)* $kind $(<$of>)?)?,
        )* }
    };
}

/// Declares a `oneof`: fields of which a message has only one. They are written as in `message`.
macro_rules! one_of {
    ($name:ident { $(
        $(#[$doc:meta])*
        $field:ident: $(($($attribute:tt)+) $given:ident)? $($kind:ident $($label:ident)* $(<$of:ident>)?)? = $tag:tt,
    )* }) => {
        #[derive(Clone, PartialEq, prost::Oneof)]
        pub(in crate::codec) enum $name { $(
            $(#[$doc])*
            #[prost($($($attribute)+,)? $($kind, $($label,)*)? tag = $tag)]
            $field($($given)? $($crate::codec::messages::kinds::$($label::)* $kind $(<$of>)?)?),
        )* }
    };
}

pub(super) use {message, one_of};
