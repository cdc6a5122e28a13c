using Graft.Run.Files;

namespace Graft.Swarm;

// Does for the databases in the directory what the node's commit queue and its database files do.
internal sealed partial class FileWorld
{
    private async Task CommitAsync(ActiveRun run, ModelMessage message)
    {
        var barrier = new CheckedBarrier(this, run, message.State!.Value);
        var path = TreePath.Of(message.Path);
        string? failure = message.Transaction is { IsFirst: true }
            ? await DatabasePromotion.CompleteAsync(barrier, run.Sync, path, CancellationToken.None)
            : null;
        if (message.Transaction is not { } transaction)
        {
            await barrier.WaitAsync(CancellationToken.None);
            return;
        }

        uint[] numbers =
        [
            .. Enumerable.Range(1, transaction.Pages.Length / ModelTransaction.PageSize).Select(static n => (uint)n),
        ];
        PageCommit commit = run.Pages.Begin(
            message.Path,
            (ulong)Steps,
            ModelTransaction.PageSize,
            (uint)numbers.Length
        );
        var waiting = new WaitingCommit(commit, numbers, transaction.Pages, _log.Machine);
        failure ??= await barrier.WaitAsync(waiting, CancellationToken.None);
        if (waiting.Outcome is { } sent)
        {
            Note("sent with the publication");
            if (sent.Outcome == PageOutcome.RunIsOver)
            {
                return;
            }

            ModelCheck.True(failure is null, $"a commit must not follow a failed publication: {failure}");
            ModelCheck.True(sent.Outcome == PageOutcome.Done, $"a commit must not be refused: {sent.Reason}");
        }
        else if (failure is null)
        {
            PageOutcome outcome = await commit.SendAsync(numbers, transaction.Pages, isLast: true);
            failure = outcome == PageOutcome.Done ? null : commit.Reason;
            ModelCheck.True(failure is null || HasFaults, $"a commit must not fail without a fault: {failure}");
            if (outcome == PageOutcome.RunIsOver)
            {
                // The outcome is unknown, so the commit never returns.
                return;
            }
        }

        Note($"pages of {message.Path}: {failure ?? "accepted"}");
        transaction.Decide(failure is null);
        run.Application.History.Check();
    }

    // The node keeps reading hints while a commit waits.
    private void DeliverHints(ActiveRun run)
    {
        _isDelivering = true;
        List<ModelMessage> commits = [];
        while (run.Application.Messages.TryDequeue(out ModelMessage? message))
        {
            if (message.State is not null)
            {
                commits.Add(message);
                continue;
            }

            Note($"early hint {message.Hint} {message.Path}");
            run.Deliver(message);
        }

        commits.ForEach(run.Application.Messages.Enqueue);
        _isDelivering = false;
    }

    private List<ModelInode> RebuildDatabases(Machine machine)
    {
        List<ModelInode> files = [];
        foreach (TreePath path in _log.Machine.Tree.ListDatabases())
        {
            machine.Files.Create(path).Dispose();
            ModelInode file = machine.Files.Find(path.ToString())!;
            (file.Data, file.IsSqlite) = (_log.Read(path.ToString())!, true);
            files.Add(file);
        }

        return files;
    }

    // The mirror leaves an unknown file at a database's path to the code that rebuilds the database.
    private void ClearDatabasePaths(Machine machine)
    {
        foreach (TreePath path in _log.Machine.Tree.ListDatabases())
        {
            if (machine.Files.Find(path.ToString()) is { Parent: { } parent })
            {
                EntryAttributes attributes = parent.Attributes;
                machine.Files.SetAside(path, isUnconfirmed: true);
                parent.Attributes = attributes;
            }
        }
    }

    /// <summary>The real barrier, which completes on the simulation's thread once its files are checked.</summary>
    private sealed class CheckedBarrier(FileWorld world, ActiveRun run, int state) : IFileBarrier
    {
        public ValueTask<string?> WaitAsync(CancellationToken cancellation) => WaitAsync(commit: null, cancellation);

        public ValueTask<string?> WaitAsync(WaitingCommit? commit, CancellationToken cancellation)
        {
            world.Note("barrier");
            var outcome = new TaskCompletionSource<string?>();
            run.Waiting = (run.Sync.WaitAsync(commit, cancellation).AsTask(), state, outcome);
            return new ValueTask<string?>(outcome.Task);
        }
    }
}
