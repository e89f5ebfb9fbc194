//! The flags for logging in.

use std::io::IsTerminal as _;

use clap::Args;
use quorate_client::Credentials;

use super::failure::Failure;

/// Who a command is, where access control is on.
#[derive(Debug, Clone, Default, Args)]
pub struct Login {
    /// Who to be: name:password
    #[arg(long, global = true, env = "ETCDCTL_USER", hide_env = true)]
    user: Option<String>,
    /// The password, if --user does not contain it
    #[arg(long, global = true, env = "ETCDCTL_PASSWORD", hide_env = true)]
    password: Option<String>,
    /// A login token to send instead of a name and a password
    #[arg(long, global = true, env = "ETCDCTL_AUTH_JWT_TOKEN", hide_env = true)]
    auth_jwt_token: Option<String>,
}

impl Login {
    /// The credentials from the flags; `None` without any. Prompts for a missing password on a terminal.
    ///
    /// # Errors
    /// The password is missing and there is no terminal.
    pub fn credentials(&self) -> Result<Option<Credentials>, Failure> {
        if let Some(token) = self.auth_jwt_token.as_ref().filter(|token| !token.is_empty()) {
            return Ok(Some(Credentials::Token(token.clone())));
        }
        let Some(user) = self.user.as_ref().filter(|user| !user.is_empty()) else {
            return Ok(None);
        };
        let (name, password) = match (&self.password, user.split_once(':')) {
            (Some(password), _) if !password.is_empty() => (user.clone(), password.clone()),
            (_, Some((name, password))) => (name.to_owned(), password.to_owned()),
            (_, None) => {
                if !std::io::stdin().is_terminal() {
                    let way_out = "write --user name:password, or set ETCDCTL_PASSWORD";
                    let message = format!("no password for user {user}: {way_out}");
                    return Err(Failure::arguments(message));
                }
                (user.clone(), super::password::ask("Password: ")?)
            }
        };
        Ok(Some(Credentials::Password { name, password }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        login: Login,
    }

    #[test]
    fn a_user_needs_a_password() {
        let parse = |line: &str| Line::try_parse_from(line.split(' ')).expect(line).login;
        assert!(parse("x --user root").credentials().is_err());
        let Ok(Some(Credentials::Password { name, password })) =
            parse("x --user root:a:b").credentials()
        else {
            panic!("a name and a password");
        };
        assert_eq!((name.as_str(), password.as_str()), ("root", "a:b"));
        assert!(parse("x --user root --password p").credentials().expect("fine").is_some());
    }
}
