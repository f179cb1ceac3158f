// The beginning of a Raft, for you to finish. Save it as raft.go, then build and judge it:
//
//	go build -o raft raft.go && raftctl judge -- ./raft
//
// docs/learn/walkthrough.md says what to write for each level, and docs/learn/judge.md describes the protocol.
//
// Runs must be repeatable. Use no goroutines, and take the time and randomness from n.now and n.random. To send
// messages, range over n.peers, because the order of a map is random. Debug with log.Printf, which writes to stderr.
package main

import (
	"bufio"
	"encoding/json"
	"io"
	"log"
	"os"
	"reflect"
)

// Durations, in milliseconds.
const (
	heartbeatInterval = 50
	electionTimeout   = 150 // the minimum; the maximum is twice as long
)

// Node holds all state. The judge reuses processes, so a global variable would survive a crash.
type Node struct {
	id    NodeID
	peers []NodeID // all other nodes

	// Persistent state. Call store after a change, before you send anything.
	currentTerm int
	votedFor    NodeID  // "" if the node has not voted in this term
	log         Entries // the entry with index i is log[i-1]
	snapshot    *Snapshot

	// Volatile state.
	role        Role
	commitIndex int
	wakeAt      int // the time of the next call of onWake

	// These come with each input.
	now    int
	random float64
}

// newNode runs at the first start, and after each crash. Make your maps here.
func newNode(m Init) *Node {
	return &Node{
		id:          m.ID,
		peers:       m.Peers,
		currentTerm: m.CurrentTerm,
		votedFor:    m.VotedFor,
		log:         m.Log,
		snapshot:    m.Snapshot,
		role:        Follower,
	}
}

// observeTerm runs before the handler of every request and reply.
func (n *Node) observeTerm(term int) {
	// TODO level 1: if the term is newer, adopt it and become a follower.
}

func (n *Node) onWake() {
	// TODO level 1: a leader sends heartbeats instead.
	n.startElection()
}

func (n *Node) startElection() {
	n.role = Candidate
	n.currentTerm++
	n.votedFor = n.id
	n.store()
	n.resetElectionTimer()
	last := n.lastIndex()
	for _, peer := range n.peers {
		send(peer, RequestVote{Term: n.currentTerm, CandidateID: n.id, LastLogIndex: last, LastLogTerm: n.termAt(last)})
	}
}

func (n *Node) onRequestVote(from NodeID, m RequestVote) {
	// TODO level 1: grant or refuse the vote.
}

func (n *Node) onRequestVoteReply(from NodeID, m RequestVoteReply) {
	// TODO level 1: count the vote, and become leader with a majority.
}

func (n *Node) onAppendEntries(from NodeID, m AppendEntries) {
	// TODO level 1: follow the leader. Level 2: append its entries.
}

func (n *Node) onAppendEntriesReply(from NodeID, m AppendEntriesReply) {
	// TODO level 2: track the follower's log, and commit.
}

func (n *Node) onCommand(command Command) {
	// TODO level 2: append the command, or redirect the client.
}

func (n *Node) onInstallSnapshot(from NodeID, m InstallSnapshot) {
	// TODO level 8
}

func (n *Node) onInstallSnapshotReply(from NodeID, m InstallSnapshotReply) {
	// TODO level 8
}

func (n *Node) resetElectionTimer() {
	n.wakeAt = n.now + int(electionTimeout*(1+n.random))
}

func (n *Node) lastIndex() int {
	return len(n.log)
}

// termAt returns the term of the entry with this index, or 0 if there is none.
func (n *Node) termAt(index int) int {
	if index < 1 || index > n.lastIndex() {
		return 0
	}
	return n.log[index-1].Term
}

// The protocol. You need not change anything below.

// store persists the term, the vote, the log and the snapshot.
func (n *Node) store() {
	emit("store", object{"currentTerm": n.currentTerm, "votedFor": n.votedFor, "log": n.log, "snapshot": n.snapshot})
}

// send sends one of the six messages, such as a RequestVote.
func send(to NodeID, message any) {
	text, err := json.Marshal(message)
	check(err)
	fields := decode[object](text)
	fields["to"] = to
	emit(reflect.Indirect(reflect.ValueOf(message)).Type().Name(), fields)
}

// answer tells a client that its command was applied. The value is nil for a put and for a missing key, so keep
// your data in a map[string]any.
func answer(id int, value any) {
	emit("answer", object{"id": id, "value": value})
}

// redirect refuses a command. The leader is another node, or "" if it is unknown.
func redirect(id int, leader NodeID) {
	emit("redirect", object{"id": id, "leader": leader})
}

type Role string

const (
	Follower  Role = "follower"
	Candidate Role = "candidate"
	Leader    Role = "leader"
)

// NodeID is a name such as "n1". The empty name is null in JSON.
type NodeID string

func (id NodeID) MarshalJSON() ([]byte, error) {
	if id == "" {
		return []byte("null"), nil
	}
	return json.Marshal(string(id))
}

type Command struct {
	ID    int    `json:"id"`
	Op    string `json:"op"` // "put" or "get"; from level 10 on also "members"
	Key   string `json:"key,omitempty"`
	Value any    `json:"value,omitempty"` // a string; for "members" a []any of strings
}

type Entry struct {
	Term    int      `json:"term"`
	Command *Command `json:"command"` // nil in a no-op entry
}

// Entries is always an array in JSON. A plain nil slice would be null.
type Entries []Entry

func (entries Entries) MarshalJSON() ([]byte, error) {
	if entries == nil {
		return []byte("[]"), nil
	}
	return json.Marshal([]Entry(entries))
}

type Snapshot struct {
	LastIncludedIndex int             `json:"lastIncludedIndex"`
	LastIncludedTerm  int             `json:"lastIncludedTerm"`
	Data              json.RawMessage `json:"data"`
}

type Init struct {
	ID          NodeID    `json:"id"`
	Peers       []NodeID  `json:"peers"`
	CurrentTerm int       `json:"currentTerm"`
	VotedFor    NodeID    `json:"votedFor"`
	Log         Entries   `json:"log"`
	Snapshot    *Snapshot `json:"snapshot"` // levels 8 and 11
	MaxLog      int       `json:"maxLog"`   // levels 8 and 11; otherwise 0
	Members     []NodeID  `json:"members"`  // levels 10 and 11; otherwise nil
}

// The judge requires 0 and false to be written, so only Extra has omitempty. Extra is yours; level 9 needs it.

type RequestVote struct {
	Term         int    `json:"term"`
	CandidateID  NodeID `json:"candidateId"`
	LastLogIndex int    `json:"lastLogIndex"`
	LastLogTerm  int    `json:"lastLogTerm"`
}

type RequestVoteReply struct {
	Term        int  `json:"term"`
	VoteGranted bool `json:"voteGranted"`
}

type AppendEntries struct {
	Term         int     `json:"term"`
	LeaderID     NodeID  `json:"leaderId"`
	PrevLogIndex int     `json:"prevLogIndex"`
	PrevLogTerm  int     `json:"prevLogTerm"`
	Entries      Entries `json:"entries"`
	LeaderCommit int     `json:"leaderCommit"`
	Extra        int     `json:"extra,omitempty"`
}

type AppendEntriesReply struct {
	Term       int  `json:"term"`
	Success    bool `json:"success"`
	MatchIndex int  `json:"matchIndex"`
	Extra      int  `json:"extra,omitempty"`
}

type InstallSnapshot struct {
	Term     int    `json:"term"`
	LeaderID NodeID `json:"leaderId"`
	Snapshot
}

type InstallSnapshotReply struct {
	Term       int `json:"term"`
	MatchIndex int `json:"matchIndex"`
}

// envelope has the fields of an input that are needed to dispatch it.
type envelope struct {
	Type    string  `json:"type"`
	Time    int     `json:"time"`
	Random  float64 `json:"random"`
	From    NodeID  `json:"from"`
	Term    int     `json:"term"`
	Command Command `json:"command"`
}

type object map[string]any

var stdout = bufio.NewWriter(os.Stdout)

func main() {
	log.SetFlags(0)
	// Unlike a bufio.Scanner, a Decoder has no limit on the length of a line.
	stdin := json.NewDecoder(os.Stdin)
	var node *Node
	for {
		var line json.RawMessage
		err := stdin.Decode(&line)
		if err == io.EOF {
			return
		}
		check(err)
		input := decode[envelope](line)
		if input.Type == "init" {
			node = newNode(decode[Init](line))
		}
		node.handle(input, line)
		check(stdout.Flush())
	}
}

func (n *Node) handle(input envelope, line []byte) {
	n.now = input.Time
	n.random = input.Random
	if input.From != "" {
		n.observeTerm(input.Term)
	}
	switch input.Type {
	case "init":
		n.resetElectionTimer()
	case "wake":
		n.onWake()
	case "command":
		n.onCommand(input.Command)
	case "RequestVote":
		n.onRequestVote(input.From, decode[RequestVote](line))
	case "RequestVoteReply":
		n.onRequestVoteReply(input.From, decode[RequestVoteReply](line))
	case "AppendEntries":
		n.onAppendEntries(input.From, decode[AppendEntries](line))
	case "AppendEntriesReply":
		n.onAppendEntriesReply(input.From, decode[AppendEntriesReply](line))
	case "InstallSnapshot":
		n.onInstallSnapshot(input.From, decode[InstallSnapshot](line))
	case "InstallSnapshotReply":
		n.onInstallSnapshotReply(input.From, decode[InstallSnapshotReply](line))
	default:
		log.Fatalf("unknown input: %s", line)
	}
	emit("done", object{"role": n.role, "commitIndex": n.commitIndex, "wakeAt": n.wakeAt})
}

// emit prints one line. Its type comes first, which makes a trace easier to read.
func emit(kind string, fields object) {
	text, err := json.Marshal(fields)
	check(err)
	_, err = stdout.WriteString(`{"type":"` + kind + `",` + string(text[1:]) + "\n")
	check(err)
}

func decode[T any](text []byte) T {
	var value T
	check(json.Unmarshal(text, &value))
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// min and max are built in only since Go 1.21.

func min(a, b int) int {
	if a < b {
		return a
	}
	return b
}

func max(a, b int) int {
	if a > b {
		return a
	}
	return b
}
