using System.Net.Sockets;
using System.Text;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Run.Files.Tests;
using Graft.Run.Supervisor;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Run.Tests;

/// <summary>Tests how the node handles the supervisor's messages about databases.</summary>
public sealed class CommitRouterTests : IAsyncLifetime, ICommitObserver, IFileBarrier, IFileHints, IRunControl
{
    private const string Name = "data/app.db";
    private const int Last = MessageHeader.Yes;
    private const int MayBeUnchanged = PagesMessage.MayBeUnchanged;

    private readonly PageStateMachine _machine = new(
        new PageOptions
        {
            Directory = "/",
            Disk = new MemoryDisk(),
            Inline = true,
        },
        TimeProvider.System
    );

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-");
    private readonly Socket _supervisor = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly SeededRandom _random = new(1);
    private readonly List<string> _events = [];
    private readonly List<FileHint> _hints = [];
    private DirectLog _log = null!;
    private SupervisorLink _link = null!;
    private CommitRouter _router = null!;
    private string? _barrierFailure;
    private BatchOutcome? _sentWithFiles;
    private Task _barrier = Task.CompletedTask;
    private int _acknowledged;
    private ulong _number;
    private byte[] _first = [];
    private byte[] _second = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(Path.Join(_folder.FullName, "node")));
        listener.Listen();
        await _supervisor.ConnectAsync(listener.LocalEndPoint!, Cancellation);
        _link = new SupervisorLink(await listener.AcceptAsync(Cancellation));
        await _machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), ProgramNode.Pages));
        _log = new DirectLog(_machine);
        await _log.WriteAsync(PageCommand.Switch, Cancellation);
        PageRun run = await new PageLog(_log, TimeProvider.System).BeginRunAsync(Cancellation);
        var databases = new RunDatabases(_machine, [], [], _ => this, _events.Add) { Barrier = this, Hints = this };
        _router = new CommitRouter(run, databases, _link, this, _events.Add);

        (_first, _second) = (Transaction.DrawFirstPage(_random, 2), Transaction.DrawPage(_random));
        var database = new DatabaseMessage(Transaction.PageSize, new(0x180, 33, 34), Encoding.UTF8.GetBytes(Name));
        Send(SupervisorMessage.Database, 0, database.Encode());
        Assert.True(await ExchangeAsync(SupervisorMessage.Pages, Last, (1, _first), (2, _second)));
    }

    public async ValueTask DisposeAsync()
    {
        await _router.DisposeAsync();
        await _machine.DisposeAsync();
        _link.Dispose();
        _supervisor.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void A_new_database_has_its_mode_and_owner_before_its_first_commit_is_confirmed()
    {
        Assert.True(_machine.Tree.TryFind(TreePath.Of(Name), out TreeEntry entry));

        Assert.Equal(new EntryAttributes(0x180, 33, 34, 0), entry.Attributes);
    }

    [Fact]
    public async Task A_commit_that_changes_nothing_needs_neither_a_log_entry_nor_the_barrier()
    {
        ulong before = _log.Last;
        _barrierFailure = "unused";

        Assert.True(await ExchangeAsync(SupervisorMessage.Pages, Last | MayBeUnchanged, (1, _first), (2, _second)));

        Assert.Equal(before, _log.Last);
    }

    [Fact]
    public async Task A_commit_is_completed_even_if_its_last_part_is_unchanged()
    {
        byte[] changed = Transaction.DrawFirstPage(_random, 2);

        SendPages(SupervisorMessage.Pages, MayBeUnchanged, (1, changed));
        Assert.True(await ExchangeAsync(SupervisorMessage.Pages, Last | MayBeUnchanged, (2, _second)));

        Assert.True(await ExchangeAsync(SupervisorMessage.Audit, Last, (1, changed), (2, _second)));
    }

    [Fact]
    public async Task A_commit_is_rejected_with_the_reason_if_the_barrier_fails()
    {
        _barrierFailure = "An upload is unreadable.";

        SendPages(SupervisorMessage.Pages, 0, (1, Transaction.DrawFirstPage(_random, 2)));
        Assert.False(await ExchangeAsync(SupervisorMessage.Pages, Last, (2, Transaction.DrawPage(_random))));

        Assert.Equal([_barrierFailure], _events);
        Assert.True(await ExchangeAsync(SupervisorMessage.Audit, Last, (1, _first), (2, _second)));
    }

    [Fact]
    public async Task A_file_with_contents_is_promoted_only_after_a_barrier_even_if_its_pages_are_unchanged()
    {
        var database = new DatabaseMessage(Transaction.PageSize, new(0x180, 33, 34), Encoding.UTF8.GetBytes(Name));
        _hints.Clear();
        _barrierFailure = "The disk is full.";

        Send(SupervisorMessage.Database, 0, database.Encode());
        Assert.False(await ExchangeAsync(SupervisorMessage.Pages, Last | MayBeUnchanged, (1, _first), (2, _second)));
        FileHint[] afterRefusal = [.. _hints];
        _barrierFailure = null;
        Assert.True(await ExchangeAsync(SupervisorMessage.Pages, Last | MayBeUnchanged, (1, _first), (2, _second)));

        Assert.Empty(afterRefusal);
        Assert.Equal([FileHint.Promoted], _hints);
    }

    [Fact]
    public async Task A_window_of_parts_is_queued_during_a_barrier_and_acknowledged_afterwards()
    {
        var database = new DatabaseMessage(Transaction.PageSize, new(0x180, 33, 34), Encoding.UTF8.GetBytes(Name));
        var barrier = new TaskCompletionSource();
        _barrier = barrier.Task;
        Send(SupervisorMessage.Database, 0, database.Encode());

        for (int part = 0; part < PagesMessage.Window; part++)
        {
            SendPages(SupervisorMessage.Pages, MayBeUnchanged, (1, _first));
        }

        int early = _supervisor.Available;
        barrier.SetResult();

        Assert.True(await ExchangeAsync(SupervisorMessage.Pages, Last | MayBeUnchanged, (2, _second)));
        Assert.Equal((0, PagesMessage.Window), (early, _acknowledged));
    }

    [Fact]
    public void An_empty_file_is_promoted_before_its_first_transaction()
    {
        var database = new DatabaseMessage(0, new(0x180, 33, 34), "data/new.db"u8.ToArray());
        _hints.Clear();

        Send(SupervisorMessage.Database, MessageHeader.Yes, database.Encode());

        Assert.Equal([FileHint.PromotedEmpty], _hints);
    }

    [Fact]
    public async Task An_audit_fails_if_any_part_differs()
    {
        SendPages(SupervisorMessage.Audit, 0, (1, Transaction.DrawFirstPage(_random, 2)));

        Assert.False(await ExchangeAsync(SupervisorMessage.Audit, Last, (2, _second)));
        Assert.True(await ExchangeAsync(SupervisorMessage.Audit, Last, (2, _second)));
    }

    [Fact]
    public void A_foreign_file_is_marked_before_the_run_ends()
    {
        Send(SupervisorMessage.Foreign, 0, Encoding.UTF8.GetBytes($"{Name}\0It differs."));

        Assert.Equal([Name, $"foreign {Name}: It differs."], _events);
    }

    [Fact]
    public async Task A_commit_that_ends_the_run_gives_the_reason_before_the_application_is_killed()
    {
        await new PageLog(_log, TimeProvider.System).BeginRunAsync(Cancellation);
        byte[] kill = new byte[MessageHeader.Size];
        using CancellationTokenSource limit = HangLimit.Start();

        SendPages(SupervisorMessage.Pages, Last, (1, Transaction.DrawFirstPage(_random, 2)));

        Assert.Equal(kill.Length, await _supervisor.ReceiveAsync(kill, limit.Token));
        Assert.Equal((byte)NodeMessage.Lease, MessageHeader.Read(kill).Kind);
        Assert.StartsWith("aborted: Graft stopped the application", Assert.Single(_events), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_commit_that_was_sent_with_its_files_is_not_sent_again(bool isApplied)
    {
        _sentWithFiles = new BatchOutcome(isApplied ? PageOutcome.Done : PageOutcome.Refused, 0, "refused", 1);
        ulong before = _log.Last;

        bool isCommitted = await ExchangeAsync(SupervisorMessage.Pages, Last, (2, Transaction.DrawPage(_random)));

        Assert.Equal((isApplied, before), (isCommitted, _log.Last));
    }

    void ICommitObserver.Add(ReadOnlySpan<uint> numbers, ReadOnlySpan<byte> pages) { }

    void ICommitObserver.Commit(uint size) { }

    void ICommitObserver.Discard() { }

    async ValueTask<string?> IFileBarrier.WaitAsync(CancellationToken cancellation)
    {
        await _barrier.WaitAsync(cancellation);
        return _barrierFailure;
    }

    ValueTask<string?> IFileBarrier.WaitAsync(WaitingCommit? commit, CancellationToken cancellation)
    {
        commit?.Outcome = _sentWithFiles;
        return ((IFileBarrier)this).WaitAsync(cancellation);
    }

    void IFileHints.Add(FileHint hint, int process, TreePath path) => _hints.Add(hint);

    void IFileHints.AddSynced(ulong inode) => _hints.Add(FileHint.Synced);

    void IRunControl.Foreign(string path, string reason) => _events.Add($"foreign {path}: {reason}");

    void IRunControl.Fail(string reason) => _events.Add($"failed: {reason}");

    void IRunControl.Abort(string reason) => _events.Add($"aborted: {reason}");

    // Sends the last part, and returns the decision.
    private async Task<bool> ExchangeAsync(SupervisorMessage kind, int flags, params (uint Number, byte[] Page)[] pages)
    {
        SendPages(kind, flags, pages);
        byte[] bytes = new byte[MessageHeader.Size];
        using CancellationTokenSource limit = HangLimit.Start();
        MessageHeader decision;
        do
        {
            Assert.Equal(bytes.Length, await _supervisor.ReceiveAsync(bytes, limit.Token));
            decision = MessageHeader.Read(bytes);
            _acknowledged += decision.Kind == (byte)NodeMessage.PartHandled ? 1 : 0;
        } while (decision.Kind == (byte)NodeMessage.PartHandled);
        Assert.Equal(((byte)NodeMessage.Decision, ++_number), (decision.Kind, decision.Number));
        return decision.Flags == MessageHeader.Yes;
    }

    private void SendPages(SupervisorMessage kind, int flags, params (uint Number, byte[] Page)[] pages)
    {
        byte[] body = new byte[PagesMessage.Length(pages.Length, Transaction.PageSize)];
        PagesMessage.WriteCounts(body, 2, pages.Length);
        for (int index = 0; index < pages.Length; index++)
        {
            PagesMessage.WriteNumber(body, index, pages[index].Number);
            pages[index].Page.CopyTo(PagesMessage.Page(body, index, pages.Length, Transaction.PageSize));
        }

        Send(kind, flags, body);
    }

    private void Send(SupervisorMessage kind, int flags, byte[] body)
    {
#pragma warning disable CA2000 // The router disposes the message.
        var message = new ReceivedSupervisorMessage(
            new MessageHeader(body.Length, (byte)kind, 0, (ushort)flags, _number + 1)
        );
#pragma warning restore CA2000
        body.CopyTo(message.Buffer);
        _router.Add(message);
    }
}
