//! The format of DNS messages: RFC 1035, section 4, and EDNS, RFC 6891.

/// The largest query that a server must be able to receive.
pub const MAX_QUERY_BYTES: usize = 4096;

const HEADER_BYTES: usize = 12;
/// The size of a UDP response for a client without EDNS.
const MIN_UDP_BYTES: usize = 512;
/// The largest UDP response, whatever the client offers. HAProxy offers this much.
const MAX_UDP_BYTES: usize = 8192;
const MAX_NAME_BYTES: usize = 255;
const MAX_LABEL_BYTES: usize = 63;
/// The bytes of a record between its name and its data.
pub const FIXED_BYTES: usize = 10;
/// A pointer to the name of the question, which keeps the case that the client chose.
pub const QUESTION: [u8; 2] = [0xc0, HEADER_BYTES as u8];
const STALE_TEXT: &[u8] = b"most instances vanished at once: this is the last known set";

pub const A: u16 = 1;
pub const NS: u16 = 2;
pub const CNAME: u16 = 5;
pub const SOA: u16 = 6;
pub const PTR: u16 = 12;
pub const AAAA: u16 = 28;
pub const SRV: u16 = 33;
const OPT: u16 = 41;
pub const IXFR: u16 = 251;
pub const AXFR: u16 = 252;
/// All types, or all classes.
pub const ANY: u16 = 255;
/// The class of the internet.
pub const IN: u16 = 1;

/// How a query arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transport {
    /// In a datagram. The response has at most 512 bytes, or what the client offers with EDNS, up to 8,192.
    Udp,
    /// On a connection. The response has at most 65,535 bytes.
    Tcp,
}

/// The code of a response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Code {
    /// The name exists. It may have no record of the type.
    NoError = 0,
    /// The query is malformed.
    FormatError = 1,
    /// The server cannot answer now.
    ServerFailure = 2,
    /// The name does not exist (NXDOMAIN).
    NameError = 3,
    /// The operation is not a query.
    NotImplemented = 4,
    /// The server does not answer for this name, or not without credentials.
    Refused = 5,
    /// The version of EDNS is not 0.
    BadVersion = 16,
}

/// What a response says, for metrics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Summary {
    /// The code.
    pub code: Code,
    /// True if records were left out.
    pub truncated: bool,
}

/// The OPT record of a query.
#[derive(Clone, Copy)]
pub struct Edns {
    buffer: u16,
    pub version: u8,
    dnssec_ok: bool,
}

/// A query with one question.
#[derive(Clone, Copy, Default)]
pub struct Query<'a> {
    /// The encoded question: name, type and class.
    question: &'a [u8],
    /// The encoded name, which has no pointers.
    pub name: &'a [u8],
    pub kind: u16,
    pub class: u16,
    pub edns: Option<Edns>,
}

fn number(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_be_bytes([*bytes.get(at)?, *bytes.get(at + 1)?]))
}

/// The position after the name at `at`, and whether the name ends in a pointer.
fn skip_name(bytes: &[u8], mut at: usize) -> Option<(usize, bool)> {
    loop {
        match usize::from(*bytes.get(at)?) {
            0 => return Some((at + 1, false)),
            length @ 1..=MAX_LABEL_BYTES => at += 1 + length,
            0xc0.. => return Some((at + 2, true)),
            _ => return None,
        }
    }
}

/// True for a message that must get no response: it is too short, or a response itself.
pub fn is_ignored(bytes: &[u8]) -> bool {
    bytes.len() < HEADER_BYTES || bytes[2] & 0x80 != 0
}

impl<'a> Query<'a> {
    /// Reads a message; `None` if it is malformed.
    pub fn parse(bytes: &'a [u8]) -> Option<Query<'a>> {
        let (end, is_compressed) = skip_name(bytes, HEADER_BYTES)?;
        if number(bytes, 4)? != 1 || is_compressed || end - HEADER_BYTES > MAX_NAME_BYTES {
            return None;
        }
        let (kind, class) = (number(bytes, end)?, number(bytes, end + 2)?);
        let records: usize =
            [6, 8, 10].iter().flat_map(|at| number(bytes, *at)).map(usize::from).sum();
        let (mut at, mut edns) = (end + 4, None);
        for _ in 0..records {
            let (fixed, _) = skip_name(bytes, at)?;
            let fields = bytes.get(fixed..fixed + FIXED_BYTES)?;
            if number(fields, 0)? == OPT {
                let (buffer, version) = (number(fields, 2)?, fields[5]);
                let found = Edns { buffer, version, dnssec_ok: fields[6] & 0x80 != 0 };
                if fixed != at + 1 || edns.replace(found).is_some() {
                    return None;
                }
            }
            at = fixed + FIXED_BYTES + usize::from(number(fields, 8)?);
        }
        let (question, name) = (&bytes[HEADER_BYTES..end + 4], &bytes[HEADER_BYTES..end]);
        (at <= bytes.len()).then_some(Query { question, name, kind, class, edns })
    }
}

/// Encodes the name whose labels the parts have between dots. `None` if a label or the name is too long, or a label is empty.
pub fn encode_name(parts: &[&str]) -> Option<Vec<u8>> {
    let mut name = Vec::with_capacity(48);
    for label in parts.iter().flat_map(|part| part.split('.')) {
        if !(1..=MAX_LABEL_BYTES).contains(&label.len()) {
            return None;
        }
        name.push(label.len() as u8);
        name.extend_from_slice(label.as_bytes());
    }
    name.push(0);
    (name.len() <= MAX_NAME_BYTES).then_some(name)
}

/// A record. Its data is the concatenation of the parts.
#[derive(Clone, Copy)]
pub struct Record<'a> {
    pub name: &'a [u8],
    pub kind: u16,
    pub data: &'a [&'a [u8]],
}

impl Record<'_> {
    fn data_bytes(&self) -> usize {
        self.data.iter().map(|part| part.len()).sum()
    }

    fn bytes(&self) -> usize {
        self.name.len() + FIXED_BYTES + self.data_bytes()
    }

    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.name);
        // The two zeros are the TTL.
        let fields = [self.kind, IN, 0, 0, self.data_bytes() as u16];
        out.extend(fields.iter().flat_map(|field| field.to_be_bytes()));
        self.data.iter().for_each(|part| out.extend_from_slice(part));
    }
}

/// A response under construction, which never exceeds the size that the client takes.
pub struct Response<'a> {
    out: &'a mut Vec<u8>,
    limit: usize,
    edns: Option<Edns>,
    /// The numbers of questions, answers, authority records and additional records.
    counts: [u16; 4],
    additional: Vec<u8>,
    truncated: bool,
    /// The answers include protected instances. Set it before the first answer.
    pub is_stale: bool,
    /// The name is in the zone `consul`.
    pub is_authoritative: bool,
}

impl<'a> Response<'a> {
    /// Begins the response to a message in `out`. A malformed message has the default query.
    pub fn new(message: &[u8], query: &Query<'_>, by: Transport, out: &'a mut Vec<u8>) -> Self {
        out.clear();
        // The id, the operation, and the bits RD and CD are copied.
        out.extend([message[0], message[1], 0x80 | message[2] & 0x79, message[3] & 0x10]);
        out.resize(HEADER_BYTES, 0);
        out.extend_from_slice(query.question);
        let offered = query.edns.map_or(0, |edns| usize::from(edns.buffer));
        Response {
            out,
            limit: match by {
                Transport::Udp => offered.clamp(MIN_UDP_BYTES, MAX_UDP_BYTES),
                Transport::Tcp => usize::from(u16::MAX),
            },
            edns: query.edns,
            counts: [u16::from(!query.question.is_empty()), 0, 0, 0],
            additional: Vec::new(),
            truncated: false,
            is_stale: false,
            is_authoritative: false,
        }
    }

    /// The position of the next answer.
    pub fn position(&self) -> usize {
        self.out.len()
    }

    /// True if there is neither an answer nor one that was left out.
    pub fn is_empty(&self) -> bool {
        self.counts[1] == 0 && !self.truncated
    }

    fn option_bytes(&self) -> usize {
        if self.is_stale { 6 + STALE_TEXT.len() } else { 0 }
    }

    fn reserve(&mut self, bytes: usize) -> bool {
        let opt = self.edns.map_or(0, |_| 1 + FIXED_BYTES + self.option_bytes());
        self.truncated |= self.out.len() + self.additional.len() + opt + bytes > self.limit;
        !self.truncated
    }

    /// Adds an answer together with an additional record. Returns false if the response is full.
    pub fn answer(&mut self, answer: Record<'_>, additional: Option<Record<'_>>) -> bool {
        if !self.reserve(answer.bytes() + additional.map_or(0, |record| record.bytes())) {
            return false;
        }
        answer.write(self.out);
        self.counts[1] += 1;
        if let Some(additional) = additional {
            additional.write(&mut self.additional);
            self.counts[3] += 1;
        }
        true
    }

    /// Adds a record to the authority section, after all answers.
    pub fn authority(&mut self, record: Record<'_>) {
        if self.reserve(record.bytes()) {
            record.write(self.out);
            self.counts[2] += 1;
        }
    }

    /// Completes the response.
    pub fn finish(mut self, code: Code) -> Summary {
        self.out.extend_from_slice(&self.additional);
        if let Some(edns) = self.edns {
            let (code, flags) = (code as u16 >> 4 << 8, u16::from(edns.dnssec_ok) << 15);
            let fields = [OPT, MAX_QUERY_BYTES as u16, code, flags, self.option_bytes() as u16];
            self.out.push(0);
            self.out.extend(fields.iter().flat_map(|field| field.to_be_bytes()));
            if self.is_stale {
                // The option "Extended DNS Error" with the code "Stale Answer".
                self.out.extend([0, 15, 0, 2 + STALE_TEXT.len() as u8, 0, 3]);
                self.out.extend_from_slice(STALE_TEXT);
            }
            self.counts[3] += 1;
        }
        self.out[2] |= u8::from(self.is_authoritative) << 2 | u8::from(self.truncated) << 1;
        self.out[3] |= code as u8 & 0xf;
        for (field, count) in self.out[4..HEADER_BYTES].chunks_mut(2).zip(self.counts) {
            field.copy_from_slice(&count.to_be_bytes());
        }
        Summary { code, truncated: self.truncated }
    }
}
