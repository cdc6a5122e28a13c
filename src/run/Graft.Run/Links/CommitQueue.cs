using System.Threading.Channels;
using Graft.Pages;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Storage;

namespace Graft.Run;

/// <summary>
/// Submits the commits of one database to the replicated log, one at a time. Audits pass through the same queue, so the
/// replica is at exactly the commit that the supervisor read the audited pages from.
/// </summary>
/// <param name="run">The application run that the commits belong to.</param>
/// <param name="name">The database's path in the tree.</param>
/// <param name="databases">The run's databases.</param>
/// <param name="link">The connection to the supervisor, which receives the outcome of each commit.</param>
/// <param name="control">Ends the run.</param>
internal sealed class CommitQueue(
    PageRun run,
    string name,
    RunDatabases databases,
    SupervisorLink link,
    IRunControl control
)
{
    // PagesMessage.Window limits the length. Adding must never wait, because the commit at the head of the queue may be
    // waiting for a hint that follows on the same connection.
    private readonly Channel<ReceivedSupervisorMessage> _waiting = Channel.CreateUnbounded<ReceivedSupervisorMessage>(
        new UnboundedChannelOptions
        {
            SingleReader = true,
            SingleWriter = true,
            AllowSynchronousContinuations = true,
        }
    );

    private readonly TreePath _path = TreePath.Of(name);
    private readonly ICommitObserver _observer = databases.ObserverOf(name);
    private int _pageSize;

    // The file's mode and owner, until the tree has them.
    private FileOwnership? _ownership;

    // The transaction whose earlier parts are in the log.
    private PageCommit? _commit;
    private string? _refusal;
    private bool _hasAuditFailed;

    // Whether the directories may still replicate the database as an ordinary file.
    private bool _awaitsPromotion;

    internal string Name => name;

    /// <summary>Called with the reason when a commit is rejected.</summary>
    internal Action<string>? Refused { get; init; }

    /// <summary>Queues the next message for this database.</summary>
    internal void Add(ReceivedSupervisorMessage message) => _waiting.Writer.TryWrite(message);

    /// <summary>Marks the end of the messages.</summary>
    internal void End() => _waiting.Writer.TryComplete();

    /// <summary>Sends commits until <see cref="End"/> is called.</summary>
    /// <param name="predecessors">Completes when the queues that were replaced have handled their messages.</param>
    /// <param name="ended">Canceled when the supervisor has exited.</param>
    internal async Task RunAsync(Task predecessors, CancellationToken ended)
    {
        await predecessors;
        bool isOver = false;
        ApplicationDelays.Wait? delay = null;
        await foreach (ReceivedSupervisorMessage message in _waiting.Reader.ReadAllAsync(CancellationToken.None))
        {
            delay ??= databases.Delays.Begin();
            using (message)
            {
                try
                {
                    if (!isOver && !await TakeAsync(message, ended))
                    {
                        isOver = true;
                        string reason =
                            $"Graft stopped the application, because a commit to {name} couldn't be confirmed.";
                        control.Abort($"{reason} {_commit?.Reason ?? _refusal}".TrimEnd());
                    }
                }
                catch (OperationCanceledException)
                {
                    isOver = true;
                }
                catch (Exception failure)
                    when (failure
                            is IOException
                                or DiskException
                                or PageStoreException
                                or InvalidDataException
                                or InvalidOperationException
                    )
                {
                    isOver = true;
                    control.Fail($"Could not read this node's replica of {name}: {failure.Message}");
                }

                // Once the run is over, no further outcome may reach the application.
                if (isOver)
                {
                    link.Kill();
                }
                else if (PagesMessage.NeedsAcknowledgment(message.Header))
                {
                    link.AcknowledgePart();
                }
            }

            // The parts of a large commit form one wait.
            if (_commit is null)
            {
                delay?.Dispose();
                delay = null;
            }
        }

        delay?.Dispose();
    }

    // Returns false if the run is over.
    private ValueTask<bool> TakeAsync(ReceivedSupervisorMessage message, CancellationToken ended)
    {
        switch (message.Kind)
        {
            case SupervisorMessage.Database:
                var database = DatabaseMessage.Read(message.Body.Span);
                (_pageSize, _ownership) = (database.PageSize, database.Ownership);
                _awaitsPromotion = true;
                return SendOwnershipAsync();
            case SupervisorMessage.Dropped:
                return DropAsync();
            case SupervisorMessage.Audit:
                Audit(message);
                return ValueTask.FromResult(true);
            default:
                return SendPartAsync(message, ended);
        }
    }

    private void Audit(ReceivedSupervisorMessage message)
    {
        ReceivedPages different = ReceivedPages
            .Read(message.Buffer, _pageSize)
            .RemoveUnchanged(databases.Machine.Tree, _path, out bool hasSameSize);
        _hasAuditFailed |= !hasSameSize || different.Numbers.Length > 0;
        if (message.IsYes)
        {
            link.Decide(message.Header.Number, !_hasAuditFailed);
            _hasAuditFailed = false;
        }
    }

    private async ValueTask<bool> DropAsync()
    {
        PageOutcome outcome = _commit is { } begun ? await begun.DropAsync() : PageOutcome.Done;
        (_commit, _refusal) = (null, null);
        _observer.Discard();
        return outcome != PageOutcome.RunIsOver;
    }

    private async ValueTask<bool> SendPartAsync(ReceivedSupervisorMessage message, CancellationToken ended)
    {
        if (_awaitsPromotion && _refusal is null && databases is { Barrier: { } files, Hints: { } hints })
        {
            _refusal = await DatabasePromotion.CompleteAsync(files, hints, _path, ended);
            _awaitsPromotion = _refusal is not null;
        }

        bool isLast = message.IsYes;
        bool hasSameSize = false;
        var part = ReceivedPages.Read(message.Buffer, _pageSize);
        _observer.Add(part.Numbers.Span, part.Pages.Span);
        if ((message.Header.Flags & PagesMessage.MayBeUnchanged) != 0)
        {
            part = part.RemoveUnchanged(databases.Machine.Tree, _path, out hasSameSize);
        }

        // A rollback or a repair often changes nothing, and then needs no log entry.
        bool isNeeded = part.Numbers.Length > 0 || (isLast && (_commit is not null || !hasSameSize));
        if (isNeeded && isLast && _refusal is null && databases.Barrier is { } barrier)
        {
            WaitingCommit? waiting = _commit is null
                ? new(
                    run.Begin(name, message.Header.Number, _pageSize, part.Size),
                    part.Numbers,
                    part.Pages,
                    databases.Machine
                )
                : null;
            _refusal = await barrier.WaitAsync(waiting, ended);
            if (waiting?.Outcome is { } sent)
            {
                // The transaction may be in the log, so a failure of the barrier can't reject it anymore.
                bool isKnown = _refusal is null && sent.Outcome != PageOutcome.RunIsOver;
                _refusal ??= sent.Outcome == PageOutcome.Done ? null : sent.Reason;
                return isKnown && await DecideAsync(message.Header.Number, part.Size);
            }

            if (_refusal is not null && _commit is { } begun && await begun.DropAsync() == PageOutcome.RunIsOver)
            {
                return false;
            }
        }

        if (isNeeded && _refusal is null)
        {
            _commit ??= run.Begin(name, message.Header.Number, _pageSize, part.Size);
            PageOutcome outcome = await _commit.SendAsync(part.Numbers, part.Pages, isLast);
            if (outcome == PageOutcome.RunIsOver)
            {
                return false;
            }

            _refusal = outcome == PageOutcome.Done ? null : _commit.Reason;
        }

        // A rejection partway through is reported after the last part, because the supervisor always sends all parts.
        return !isLast || await DecideAsync(message.Header.Number, part.Size);
    }

    private async ValueTask<bool> DecideAsync(ulong number, uint size)
    {
        string? refusal = _refusal;
        (_commit, _refusal) = (null, null);
        if (refusal is null)
        {
            _observer.Commit(size);
            if (!await SendOwnershipAsync())
            {
                return false;
            }
        }
        else
        {
            _observer.Discard();
            Refused?.Invoke(refusal);
        }

        link.Decide(number, refusal is null);
        return true;
    }

    // A new database's entry exists only after its first commit.
    private async ValueTask<bool> SendOwnershipAsync()
    {
        if (
            _ownership is not { } local
            || !databases.Machine.Tree.TryFind(_path, out TreeEntry entry)
            || entry.Kind != TreeEntryKind.Database
        )
        {
            return true;
        }

        EntryAttributes attributes = entry.Attributes with
        {
            Mode = (ushort)local.Mode,
            User = local.User,
            Group = local.Group,
        };
        TreeBatch batch = run.NewBatch();
        PageOutcome outcome =
            attributes != entry.Attributes && batch.TryAddAttributes(_path, attributes)
                ? (await run.SendAsync(batch)).Outcome
                : PageOutcome.Done;
        _ownership = outcome == PageOutcome.Done ? null : local;
        return outcome != PageOutcome.RunIsOver;
    }
}
