//! Queries of clients: ranges in any order, ranges of earlier revisions, and leases.
//!
//! Another thread answers them from a copy of the state, so that neither reading nor sorting many keys delays the event
//! loop. Long queries have their own threads (`long_reads`), so that short ones never wait for them.

use core::ops::ControlFlow;
use core::time::Duration;
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::api::{Answer, ClientId, Consistency, Refused, Response};
use raftctl_kv::codec::client::{Question, decode_query, encode_page};
use raftctl_kv::read_cost::{ReadCost, SHORT_BYTES_MAX};
use raftctl_kv::state_machine::queries::PART_BYTES_MAX;
use raftctl_kv::state_machine::{Need, Prefixes, QueryResponse, StateMachine, StoreQuery};
use raftctl_raft::Index;
use raftctl_system::threads::Threads;
use raftctl_transport::budget::Budget;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{self, OwnedPermit};
use tokio::time::timeout;

use crate::event_loop::EventLoop;
use crate::listings::{ListedState, Listings, Source};
use crate::long_reads::{self, LongReads, LowPriorityThreads, Share};
use crate::principal::{Principal, beyond_user, hides_keys};
use crate::program::{Program, ProgramReader};
use crate::state_queries::{StateHandle, StateQueryError, View};

/// Maximum number of open queries at a node: each holds a copy of the state, and an answer of a few megabytes.
const QUERIES_MAX: usize = 64;

/// Threads for short queries. They have the priority of the event loop, so there are few of them.
static SHORT_QUERIES: Threads = Threads::new("query", 2).reused();

static LONG_QUERIES: LowPriorityThreads = LowPriorityThreads::new("query-long", long_reads::THREADS_MAX);

/// Maximum number of open reads of the user's program. The rest of `QUERIES_MAX` is for other queries while the program
/// hangs.
const PROGRAM_READS_MAX: usize = 32;

/// Longest wait for the program's answer to a read.
const PROGRAM_READ_TIME_MAX: Duration = Duration::from_secs(10);

/// Refusal of a read that must see calls which the node's program has not got yet.
const BEHIND: &str = "the program of this node is still replaying many earlier calls";

/// What the event loop needs to answer queries.
pub struct Queries {
    state_handle: StateHandle,
    pub answered: mpsc::Receiver<(ClientId, Response)>,
    /// Each query reserves the place for its answer when it begins.
    answers: mpsc::Sender<(ClientId, Response)>,
    program_reads: Arc<Semaphore>,
    long_reads: LongReads,
    listings: Listings,
}

/// A query with the copy of the state that answers it.
struct Search {
    state: Arc<StateMachine>,
    prefixes: Option<Prefixes>,
    /// The etcd user of the client, if it may not read all keys in this state.
    user: Option<String>,
    query: StoreQuery,
    now_ms: Option<u64>,
    /// For a page of a listing.
    page: Option<Page>,
}

struct Page {
    /// Rights come from the newest state, but the keys from this one.
    source: Arc<Source>,
    listed_max: u64,
    bytes_max: u64,
}

/// The encoded result of a search.
struct Searched {
    result: Vec<u8>,
    /// The state of a listing that goes on.
    listed: Option<Arc<Source>>,
}

impl Queries {
    pub fn new(state_handle: StateHandle) -> Queries {
        let (answers, answered) = mpsc::channel(QUERIES_MAX);
        let program_reads = Arc::new(Semaphore::new(PROGRAM_READS_MAX));
        Queries {
            state_handle,
            answered,
            answers,
            program_reads,
            long_reads: LongReads::new(),
            listings: Listings::default(),
        }
    }

    /// Ends the work for a client that has gone.
    pub fn forget(&mut self, client: ClientId) {
        self.long_reads.forget(client);
        self.listings.note_closed(client);
    }
}

impl EventLoop {
    /// Begins to answer a query, or refuses it.
    pub(crate) fn take_query(&mut self, client: ClientId, id: u64, query: &Bytes) {
        let query = decode_query(query).map_err(|error| Refused::Invalid { because: error.to_string().into() });
        let begun = query.and_then(|query| {
            let place = self.place_for_answer()?;
            self.begin_query(client, id, query, place)
        });
        if let Err(because) = begun {
            self.answer(client, Response { id, answer: Answer::Refused(because) });
        }
    }

    /// Reserves the place for an answer that another thread will find.
    pub(crate) fn place_for_answer(&self) -> Result<OwnedPermit<(ClientId, Response)>, Refused> {
        let answers = &self.services.queries.answers;
        // An answer gets its memory from the budget only once it is built.
        let open_max = self.memory.budget().capacity().at_once(PART_BYTES_MAX as usize);
        if QUERIES_MAX - answers.capacity() >= open_max {
            return Err(Refused::Busy);
        }
        answers.clone().try_reserve_owned().map_err(|_| Refused::Busy)
    }

    /// Sends the answers that are ready.
    pub(crate) fn answer_queries(&mut self, first: Option<(ClientId, Response)>) {
        let mut next = first;
        while let Some((client, response)) = next {
            self.answer(client, response);
            next = self.services.queries.answered.try_recv().ok();
        }
    }

    fn begin_query(
        &mut self,
        client: ClientId,
        id: u64,
        query: Question,
        place: OwnedPermit<(ClientId, Response)>,
    ) -> Result<(), Refused> {
        let (state_handle, now_ms) =
            (self.services.queries.state_handle.clone(), self.replica.log_time_now_ms(self.clock.now()));
        if let StoreQuery::Program { read } = query.query {
            self.replica.note_program_wanted();
            if let Some(because) = self.replica.program_blocked() {
                return Err(Refused::Unavailable { because: because.to_owned().into() });
            }
            let program = self.program.as_ref().map(Program::reader);
            let permit =
                Arc::clone(&self.services.queries.program_reads).try_acquire_owned().map_err(|_| Refused::Busy)?;
            tokio::spawn(async move {
                let _permit = permit;
                let answer = read_program(program, &state_handle, read, (query.consistency, query.at_least)).await;
                let answer = answer.unwrap_or_else(Answer::Refused);
                place.send((client, Response { id, answer }));
            });
            return Ok(());
        }
        let prefixes = self.native_clients.prefixes(client);
        let user = self.native_clients.principal(client).and_then(Principal::user).map(str::to_owned);
        let (share, budget) = (self.services.queries.long_reads.share_of(client), Arc::clone(self.memory.budget()));
        let listing = (query.listed_max > 0)
            .then(|| self.services.queries.listings.of(client, named_revision(&query.query), &budget));
        tokio::spawn(async move {
            let answer = match state_handle.state(query.consistency, query.at_least).await {
                Ok(View { content: state, at, .. }) => {
                    let user = user.filter(|user| hides_keys(&state, user));
                    let search = Search { state, prefixes, user, query: query.query, now_ms, page: None };
                    let result = match &listing {
                        Some(listing) => search.run_for_page(listing, query.listed_max, &share, &budget).await,
                        None => search.run(&share, &budget).await.map(|searched| searched.result),
                    };
                    result.map(|result| Answer::Found { result, at })
                }
                Err(error) => {
                    listing.iter().filter(|_| error == StateQueryError::Damaged).for_each(ListedState::release);
                    Err(refused(error))
                }
            };
            let answer = answer.unwrap_or_else(Answer::Refused);
            place.send((client, Response { id, answer }));
        });
        Ok(())
    }
}

impl Search {
    /// As `run`. Reads from the state that was kept for the listing, and keeps one if more pages will follow.
    async fn run_for_page(
        mut self,
        listing: &ListedState,
        listed_max: u64,
        share: &Share,
        budget: &Arc<Budget>,
    ) -> Result<Vec<u8>, Refused> {
        let revision = match named_revision(&self.query) {
            0 => self.state.map().applied(),
            revision => revision,
        };
        let kept = listing.of(revision);
        let is_kept = kept.is_some();
        let source = kept.unwrap_or_else(|| Source::of(Arc::clone(&self.state)));
        // An answer for which the budget has no room would be refused again and again.
        let bytes_max = (budget.capacity().answer_bytes() / 2).max(SHORT_BYTES_MAX / 4) as u64;
        self.page = Some(Page { source, listed_max, bytes_max: bytes_max.min(PART_BYTES_MAX) });
        let Searched { result, listed } = self.run(share, budget).await?;
        match listed {
            Some(state) if !is_kept => listing.keep(revision, state, budget),
            Some(_) => {}
            None => listing.release(),
        }
        Ok(result)
    }

    /// Finds the encoded result on other threads.
    async fn run(self, share: &Share, budget: &Arc<Budget>) -> Result<Searched, Refused> {
        // This state may have newer users than the one that has admitted the query.
        if let Some(user) = &self.user
            && let Some(need) = Need::of_query(&self.query).iter().find(|need| !self.state.user_allows(user, need))
        {
            return Err(Refused::Denied { because: beyond_user(user, need).into() });
        }
        let stopping = || Refused::Unavailable { because: "the node is stopping".into() };
        let search = match SHORT_QUERIES.compute(move || self.find_if_short()).await.ok_or_else(stopping)? {
            ControlFlow::Break(result) => return Ok(result),
            ControlFlow::Continue(search) => search,
        };
        let copy = budget.hold_copy();
        let turn = tokio::select! {
            turn = share.turn() => turn,
            () = copy.reclaimed() => None,
        };
        let Some(_turn) = turn else {
            // Freeing an old copy of the state may take too long for the event loop.
            SHORT_QUERIES.compute(move || drop(search)).await;
            return Err(Refused::Busy);
        };
        LONG_QUERIES.compute(move || search.find()).await.ok_or_else(stopping)
    }

    fn find_if_short(self) -> ControlFlow<Searched, Search> {
        let is_limited = self.prefixes.is_some() || self.user.is_some();
        let state = self.page.as_ref().map_or(&self.state, |page| &page.source.state);
        let is_long = ReadCost::of_query(state.map(), &self.query, is_limited).is_long();
        if is_long { ControlFlow::Continue(self) } else { ControlFlow::Break(self.find()) }
    }

    fn find(self) -> Searched {
        let (StoreQuery::Range { query, skip }, Some(page)) = (&self.query, &self.page) else {
            let found = self.state.find_within(self.prefixes.as_ref(), self.user.as_deref(), &self.query, self.now_ms);
            return Searched { result: encode_page(found, Vec::new()), listed: None };
        };
        let found = page.source.page(query, *skip, page.bytes_max);
        let goes_on = found.as_ref().is_ok_and(|found| found.more && (found.entries.len() as u64) < page.listed_max);
        let listed = goes_on.then(|| Arc::clone(&page.source));
        let leases = found.as_ref().map(|found| page.source.state.leases_of(&found.entries)).unwrap_or_default();
        Searched { result: encode_page(found.map(QueryResponse::Range), leases), listed }
    }
}

/// Zero for the newest state.
fn named_revision(query: &StoreQuery) -> u64 {
    if let StoreQuery::Range { query, .. } = query { query.revision } else { 0 }
}

/// Sends the read to the program once the program has got all calls that the read must see.
async fn read_program(
    program: Option<ProgramReader>,
    state_handle: &StateHandle,
    read: Vec<u8>,
    (consistency, at_least): (Consistency, Index),
) -> Result<Answer, Refused> {
    let program = program.ok_or_else(Refused::without_program)?;
    let View { at, program_calls_given_up_to, .. } =
        state_handle.position(consistency, at_least).await.map_err(refused)?;
    let needed = if consistency == Consistency::Stale { at_least } else { at };
    if program_calls_given_up_to < needed {
        return Err(Refused::Unavailable { because: BEHIND.to_owned().into() });
    }
    let answer = timeout(PROGRAM_READ_TIME_MAX, program.read(read)).await;
    let late = || Err(format!("the program did not answer for {} s", PROGRAM_READ_TIME_MAX.as_secs()));
    let answer =
        answer.unwrap_or_else(|_| late()).map_err(|because| Refused::Unavailable { because: because.into() })?;
    Ok(Answer::Found { result: encode_page(Ok(QueryResponse::Program(answer)), Vec::new()), at })
}

fn refused(error: StateQueryError) -> Refused {
    match error {
        StateQueryError::Busy => Refused::Busy,
        error => Refused::Unavailable { because: error.to_string().into() },
    }
}
