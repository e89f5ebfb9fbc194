//! The signals that this process was started to ignore, as `nohup` does with SIGHUP.
//!
//! A handler replaces that state, and a program that this process starts would then die of the signal.

use std::sync::OnceLock;

use rustix::process::Signal;

/// The signals for which a command of Quorate has a handler.
const HANDLED: [Signal; 6] =
    [Signal::HUP, Signal::INT, Signal::QUIT, Signal::TERM, Signal::USR1, Signal::USR2];

/// The signals that were ignored at the first call. Call it before any handler is set.
pub fn ignored() -> &'static [Signal] {
    static IGNORED: OnceLock<Vec<Signal>> = OnceLock::new();
    IGNORED.get_or_init(|| HANDLED.into_iter().filter(is_ignored).collect())
}

fn is_ignored(signal: &Signal) -> bool {
    // SAFETY: all zeros are a valid `sigaction`, and without a new action the call only fills in the present one.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal.as_raw(), std::ptr::null(), &raw mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}

/// Makes a program ignore the [`ignored`] signals, except for one that it must get.
pub fn keep_ignored(command: &mut tokio::process::Command, except: Option<Signal>) {
    let signals = ignored();
    let set = move || {
        for signal in signals {
            let action = if Some(*signal) == except { libc::SIG_DFL } else { libc::SIG_IGN };
            // SAFETY: neither action runs code of this program.
            unsafe { libc::signal(signal.as_raw(), action) };
        }
        Ok(())
    };
    // SAFETY: the closure makes system calls only, and neither allocates nor locks.
    unsafe { command.pre_exec(set) };
}
