//! Users, passwords and roles: the calls of the service `Auth`, and what other calls need.

use core::pin::pin;

use bytes::Bytes;
use raftctl_etcd_protocol::messages::{
    AuthStatusResponse, AuthenticateResponse, ChangePasswordRequest, GrantPermissionRequest, GrantRoleRequest,
    HeaderOnly, NameRequest, PasswordRequest, ResponseHeader, RevokePermissionRequest, RevokeRoleRequest,
    RoleGetResponse, RoleRequest, RolesResponse, UserAddRequest, UsersResponse,
};
use raftctl_etcd_protocol::rpc::Auth;
use raftctl_etcd_protocol::{Failure, NeededUser, users};
use raftctl_kv::api::Right;
use raftctl_kv::state_machine::{ENTRY_VERSION_OF_USERS, KeyRange, StoreRequest, UserChange, Users, UsersError};
use raftctl_transport::identity::{ClientRole, Rights};

use crate::grpc::{decode, encode};
use crate::logins::Login;
use crate::passwords;
use crate::service::{Call, Service};

impl Service {
    /// Answers a call of the service `Auth`; `method` is without the name of the service.
    ///
    /// # Errors
    /// As in etcd.
    pub async fn call_auth(&self, call: Call<'_>, method: Auth, request: Bytes) -> Result<Bytes, Failure> {
        if raftctl_etcd_protocol::method(call.path)?.right >= Right::Write {
            self.check_manager(call.login).await?;
        }
        let change = match method {
            Auth::Authenticate => {
                return self.authenticate(call.login, decode(request)?).await.map(|answer| encode(&answer));
            }
            Auth::AuthStatus | Auth::UserGet | Auth::UserList | Auth::RoleGet | Auth::RoleList => {
                return self.show_users(call, method, request).await;
            }
            Auth::AuthEnable => UserChange::TurnOn,
            Auth::AuthDisable => UserChange::TurnOff,
            Auth::UserAdd => {
                let UserAddRequest { name, password, options } = decode(request)?;
                let has_password = options.is_none_or(|options| !options.no_password);
                let hash = if has_password { Some(self.passwords.hash(password).await?) } else { None };
                UserChange::AddUser { name, hash }
            }
            Auth::UserDelete => UserChange::DeleteUser { name: decode::<NameRequest>(request)?.name },
            Auth::UserChangePassword => {
                let ChangePasswordRequest { name, password, hashed_password } = decode(request)?;
                let hash = match password.is_empty() {
                    true => passwords::given_hash(&hashed_password)?,
                    false => self.passwords.hash(password).await?,
                };
                UserChange::ChangePassword { name, hash }
            }
            Auth::UserGrantRole => {
                let GrantRoleRequest { user, role } = decode(request)?;
                UserChange::GrantRole { user, role }
            }
            Auth::UserRevokeRole => {
                let RevokeRoleRequest { name, role } = decode(request)?;
                UserChange::RevokeRole { user: name, role }
            }
            Auth::RoleAdd => UserChange::AddRole { name: decode::<NameRequest>(request)?.name },
            Auth::RoleDelete => UserChange::DeleteRole { name: decode::<RoleRequest>(request)?.role },
            Auth::RoleGrantPermission => {
                let GrantPermissionRequest { role, permission } = decode(request)?;
                UserChange::GrantPermission { role, permission: users::permission(permission)? }
            }
            Auth::RoleRevokePermission => {
                let RevokePermissionRequest { role, key, range_end } = decode(request)?;
                UserChange::RevokePermission { role, keys: KeyRange::new(key, range_end) }
            }
        };
        self.change_users(call, change).await.map(|header| encode(&HeaderOnly { header: Some(header) }))
    }

    /// Checks the holder of a certificate who changes users. Replicas check for the role `root` too, but would accept any
    /// client once authentication is disabled.
    async fn check_manager(&self, login: &Login) -> Result<(), Failure> {
        if login.client.as_ref().is_none_or(|client| client.certified.is_none()) {
            return Ok(());
        }
        match self.position(false).await?.users {
            Some(users) => permit_method(Some(&users), login, NeededUser::Root),
            None => self.require_admin(login),
        }
    }

    fn require_admin(&self, login: &Login) -> Result<(), Failure> {
        self.access.require_without_users(login, |rights| rights.role == ClientRole::Admin, "an admin")
    }

    async fn change_users(&self, call: Call<'_>, change: UserChange) -> Result<ResponseHeader, Failure> {
        if change == UserChange::TurnOff {
            // If no user is needed, there is nothing to change. No entry is written then, because older members could
            // not read it.
            let view = self.position(false).await?;
            if view.users.is_none() {
                return Ok(self.header(view.etcd_revision, view.term));
            }
        }
        self.check_capable(ENTRY_VERSION_OF_USERS).await?;
        let (at, header, _) = self.request_at(call, &StoreRequest::ChangeUsers(change)).await?;
        self.reads.note_users_changed(at);
        Ok(header)
    }

    /// Gives a token for a password. If the password changes meanwhile, the token is invalid.
    async fn authenticate(&self, login: &Login, request: PasswordRequest) -> Result<AuthenticateResponse, Failure> {
        let PasswordRequest { name, password } = request;
        login.pass_as(&name.as_str().into()).await;
        let view = self.position(false).await?;
        let Some(users) = &view.users else { return Err(login.user(None).err().unwrap_or(Failure::NO_USERS)) };
        let hash = users.users().get(&name).and_then(|user| user.password_hash.clone());
        // A mistyped name may be a password, so the log has only the names of users.
        let whose = if hash.is_some() { format!("the user {name:?}") } else { "a user who has none".to_owned() };
        let passwords = self.passwords.clone();
        let shown = password.clone();
        let is_right = async move { passwords.is_right(shown, hash).await.ok() };
        let place = login.place.as_ref().ok_or(Failure::STOPPED)?;
        if !place.check(&name, &password, is_right).await.ok_or(Failure::STOPPED)? {
            return Err(login.refuse(Failure::WRONG_PASSWORD, format_args!("a wrong password for {whose}")));
        }
        let header = Some(self.header(view.etcd_revision, view.term));
        Ok(AuthenticateResponse { header, token: self.give_token(&name, view.at)? })
    }

    async fn show_users(&self, call: Call<'_>, method: Auth, request: Bytes) -> Result<Bytes, Failure> {
        let view = self.state(false).await?.only_users();
        let header = Some(self.header(view.etcd_revision, view.term));
        let auth = &view.content;
        if method == Auth::AuthStatus {
            return Ok(encode(&AuthStatusResponse { header, enabled: auth.is_on(), revision: auth.revision() }));
        }
        if !auth.is_on() {
            self.require_admin(call.login)?;
        }
        let NameRequest { name } = decode(request)?;
        call.login.permit_user(auth.is_on().then_some(auth), |auth, own| {
            let is_own = match method {
                Auth::UserGet => name == own,
                Auth::RoleGet => auth.users().get(own).is_some_and(|user| user.roles.contains(&name)),
                _ => false,
            };
            if is_own { Ok(()) } else { auth.permit_all(own) }
        })?;
        Ok(match method {
            Auth::UserGet => {
                let user = auth.users().get(&name).ok_or(Failure::of_users(UsersError::UserNotFound))?;
                encode(&RolesResponse { header, roles: user.roles.iter().cloned().collect() })
            }
            Auth::RoleGet => {
                let role = auth.roles().get(&name).ok_or(Failure::of_users(UsersError::RoleNotFound))?;
                encode(&RoleGetResponse { header, permissions: users::permissions(&name, role) })
            }
            Auth::UserList => encode(&UsersResponse { header, users: auth.users().keys().cloned().collect() }),
            _ => encode(&RolesResponse { header, roles: auth.roles().keys().cloned().collect() }),
        })
    }

    /// Checks the caller of a method that concerns no keys.
    ///
    /// # Errors
    /// A user is needed, and the caller has not logged in, or may not do this.
    pub async fn check_user(&self, needed: NeededUser, login: &Login) -> Result<(), Failure> {
        let view = match needed {
            // Each write of a client with a password passes here.
            NeededUser::Any => self.present_users(login).await?,
            NeededUser::Root => self.position(true).await?,
        };
        permit_method(view.users.as_deref(), login, needed)
    }

    /// Runs `work` until it ends, or `check` fails for the present users or for later ones.
    ///
    /// # Errors
    /// That of `check` or of `work`.
    pub async fn while_permitted<T>(
        &self,
        check: impl Fn(Option<&Users>) -> Result<(), Failure>,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let mut users = self.principals.users();
        let mut work = pin!(work);
        loop {
            let present = users.borrow_and_update().clone();
            check(present.as_deref())?;
            tokio::select! {
                biased;
                Ok(()) = users.changed() => {}
                end = &mut work => return end,
            }
        }
    }

    /// Runs a stream that concerns no keys, as long as `check_user` would pass.
    ///
    /// # Errors
    /// That of `check_user` or of `stream`.
    pub async fn while_user(
        &self,
        needed: NeededUser,
        login: &Login,
        stream: impl Future<Output = Result<(), Failure>>,
    ) -> Result<(), Failure> {
        // This waits for the state in which the caller has logged in.
        self.check_user(needed, login).await?;
        self.while_permitted(|users| permit_method(users, login, needed), stream).await
    }

    /// Runs a backup, as long as its caller may have one.
    ///
    /// # Errors
    /// The caller lacks that right, or the error of `backup`.
    pub async fn while_backup_reader(
        &self,
        login: &Login,
        backup: impl Future<Output = Result<(), Failure>>,
    ) -> Result<(), Failure> {
        let check = |users: Option<&Users>| match users {
            Some(_) => Ok(()),
            None => self.access.require_without_users(login, Rights::may_back_up, "an admin, or `backups: true`"),
        };
        self.while_user(NeededUser::Root, login, self.while_permitted(check, backup)).await
    }

    /// The name with which a program's write is marked; none while no user is needed.
    ///
    /// # Errors
    /// A user is needed, and the caller has not logged in.
    pub async fn user_of_write<'a>(&self, login: &'a Login) -> Result<Option<&'a str>, Failure> {
        let view = self.present_users(login).await?;
        self.note_needed_users(view.users.is_some());
        login.user(view.users.as_deref())
    }
}

fn permit_method(users: Option<&Users>, login: &Login, needed: NeededUser) -> Result<(), Failure> {
    login.permit_user(users, |users, user| if needed == NeededUser::Root { users.permit_all(user) } else { Ok(()) })
}
