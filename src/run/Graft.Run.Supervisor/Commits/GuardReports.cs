using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Reports one database's properties and problems to the node, and fails the calls that are refused.</summary>
internal sealed class GuardReports(GuardSettings settings, string path, IHeldCalls calls, INodeLink node)
{
    private const int InputOutputError = 5;
    private const int BusyError = 16;

    // An application may retry a refused call indefinitely, so each reason is logged only a few times.
    private const int RepeatsMax = 3;

    private readonly Dictionary<string, int> _logged = new(StringComparer.Ordinal);
    private (int PageSize, FileOwnership Ownership)? _announced;
    private bool _hasMissedCommit;

    internal WalChurn Churn { get; } = new();

    /// <summary>The number of calls that were refused because their effect can't be replicated.</summary>
    internal long Refused { get; private set; }

    /// <summary>Whether the node was asked to end the run. No call may proceed from then on.</summary>
    internal bool HasFailed { get; private set; }

    /// <summary>Whether the run is ending because the main file is no longer the application's.</summary>
    internal bool IsForeign { get; private set; }

    /// <summary>Sends the database's name, page size and ownership, unless the node already has them.</summary>
    /// <param name="pageSize">The page size, or 0 if it isn't known yet.</param>
    /// <param name="ownership">The main file's mode and owner.</param>
    /// <param name="isEmpty">Whether the file has no contents that the node must replicate first.</param>
    internal void Announce(int pageSize, FileOwnership ownership, bool isEmpty = false)
    {
        if (_announced != (pageSize, ownership))
        {
            _announced = (pageSize, ownership);
            byte[] body = new DatabaseMessage(pageSize, ownership, settings.Name).Encode();
            Post(SupervisorMessage.Database, body, flags: isEmpty ? MessageHeader.Yes : 0);
        }
    }

    /// <summary>Fails a call with <c>EBUSY</c>.</summary>
    /// <param name="call">The call.</param>
    /// <param name="attempt">What the process tried to do, followed by the path in the message.</param>
    /// <param name="advice">What to do instead.</param>
    internal void Refuse(in HeldCall call, string attempt, string advice = "Modify the database only through SQLite.")
    {
        // The locks of a dead process are gone, so its last call may only appear to be invalid.
        if (!calls.IsHeld(call))
        {
            return;
        }

        Refused++;
        calls.Complete(call, -BusyError);
        Warn(
            attempt,
            $"Process {call.Process} tried to {attempt} {path}, which can't be replicated. The call failed with "
                + $"\"Device or resource busy\". {advice}"
        );
    }

    /// <summary>Fails a call with <c>EIO</c>, which SQLite reports as <c>disk I/O error</c>.</summary>
    internal void Fail(in HeldCall call) => calls.Complete(call, -InputOutputError);

    /// <summary>Logs why the database's commits fail.</summary>
    internal void WarnOfCommit(string reason) => Warn(reason, $"A commit to {path} failed: {reason}");

    /// <summary>Reports a write that failed because of a setting that the application has to change.</summary>
    internal void ReportRefusal(string text) =>
        Post(SupervisorMessage.Found, Encoding.UTF8.GetBytes(text), (ulong)Finding.Refusal);

    /// <summary>Reports, once, that the WAL contains a commit whose write wasn't intercepted.</summary>
    internal void ReportMissedCommit()
    {
        if (!_hasMissedCommit)
        {
            _hasMissedCommit = true;
            string text =
                $"A commit to {path} completed before it was replicated, so a failover could have lost it. The writer "
                + "either doesn't run under Graft, or writes with other system calls than SQLite does, such as writev. "
                + "Start other writers with graft exec, and use a standard SQLite VFS.";
            Post(SupervisorMessage.Found, Encoding.UTF8.GetBytes(text), (ulong)Finding.Limitation);
        }
    }

    /// <summary>Suggests <c>--keep-wal</c> if SQLite deletes the WAL often.</summary>
    /// <param name="hasIndex">False under exclusive locking, which that option would prevent.</param>
    internal void OnWalDeleted(bool hasIndex)
    {
        if (hasIndex && !settings.KeepsIndex && Churn.RecordDeletion())
        {
            string text =
                $"The application closed its last connection to {path} {WalChurn.DeletionsPerMinuteMin} times within "
                + "a minute, and SQLite recreated the WAL each time. For faster requests, enable persistent "
                + "connections or add --keep-wal. See graft help run-databases for that option's side effects.";
            Post(SupervisorMessage.Found, Encoding.UTF8.GetBytes(text), (ulong)Finding.Limitation);
        }
    }

    /// <summary>Makes the node end the run and move the local files aside.</summary>
    /// <param name="change">What happened to the database, as the predicate of a sentence.</param>
    internal void ReportForeign(string change)
    {
        IsForeign |= !HasFailed;
        End(SupervisorMessage.Foreign, [.. settings.Name, 0, .. Encoding.UTF8.GetBytes($"{path} {change}.")]);
    }

    /// <summary>Makes the node end the run.</summary>
    internal void FailRun(string reason) => End(SupervisorMessage.Failed, Encoding.UTF8.GetBytes(reason));

    private void End(SupervisorMessage kind, byte[] body)
    {
        if (!HasFailed)
        {
            HasFailed = true;
            Post(kind, body);
        }
    }

    private void Warn(string key, string line)
    {
        if ((_logged[key] = Math.Min(RepeatsMax, _logged.GetValueOrDefault(key)) + 1) <= RepeatsMax)
        {
            node.Log(LogLevel.Warning, line);
        }
    }

    private void Post(SupervisorMessage kind, byte[] body, ulong number = 0, int flags = 0) =>
        node.Post(new MessageHeader(body.Length, (byte)kind, settings.Position, (ushort)flags, number), body);
}
