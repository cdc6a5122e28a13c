using System.Text;
using Dapper;
using Graft.Consensus;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>
/// An application with one connection to the cluster and one to an in-memory database. Every command that takes effect
/// on the cluster is repeated in memory and must have the same result.
/// </summary>
internal sealed class ModelProgram
{
    private const int Steps = 100;
    private const int KeptSteps = 40;

    private readonly DataWorld _world;
    private readonly GraftDataSource _source;
    private readonly SeededRandom _random;
    private readonly ModelDraws _draws;
    private readonly ModelCounter _counter;
    private readonly ModelCounts _counts;
    private readonly SqliteConnection _local = LocalSqlite.Open();
    private readonly Queue<string> _story = new();
    private GraftConnection _graft;
    private GraftTransaction? _transaction;
    private SqliteTransaction? _localTransaction;

    // A call in the transaction failed. Either that aborted the transaction, or the call had no effect.
    private bool _isInDoubt;
    private bool _knowsMemory;

    internal ModelProgram(
        DataWorld world,
        GraftDataSource source,
        SeededRandom random,
        int number,
        ModelCounter counter,
        ModelCounts counts
    )
    {
        (_world, _source, _random, _counter, _counts) = (world, source, random, counter, counts);
        _draws = new ModelDraws(random.Fork(), number);
        _graft = source.CreateConnection();
    }

    /// <summary>The most recent steps, for failure messages.</summary>
    internal string Story => string.Join('\n', _story);

    /// <summary>Determines the outcome of a write, retrying for as long as necessary.</summary>
    internal static async Task<bool> HasTakenEffectAsync(GraftConnection connection, GraftSqlException failed)
    {
        while (true)
        {
            try
            {
                return failed.Message.Contains("The write was applied, but", StringComparison.Ordinal)
                    || failed.Message.Contains("The write was executed, but", StringComparison.Ordinal)
                    || await connection.HasTakenEffectAsync(failed.UnknownWrite!.Value, CancellationToken.None);
            }
            catch (GraftSqlException later)
            {
                Assert.True(later.IsOutcomeUnknown, $"{later}");
            }
        }
    }

    internal async Task RunAsync()
    {
        await OpenAsync();
        await RepeatAsync(new ModelCall(_draws.Schema, ModelCallKind.Run, 0));
        for (int step = 0; step < Steps; step++)
        {
            await StepAsync();
        }

        await EndAsync(isCommit: true);
        await RepeatAsync(new ModelCall(_draws.Contents, ModelCallKind.Read, int.MaxValue));
        await _graft.CloseAsync();
        await _local.DisposeAsync();
    }

    private async Task StepAsync()
    {
        await _world.DelayAsync(_random.Next(0, 40));
        switch (_random.Next(0, 18))
        {
            case < 11:
                await CallAsync(_random.Chance(250) ? _random.Next(2, 4) : 1);
                break;
            case < 14 when _transaction is null:
                await BeginAsync();
                break;
            case < 16:
                await EndAsync(isCommit: _random.Chance(750));
                break;
            case 16 when _transaction is null:
                Note("raise the counter");
                using (CancellationTokenSource? cancelling = DrawCancellation())
                {
                    await _counter.RaiseAsync(_graft, _counts, cancelling?.Token ?? default);
                    _knowsMemory = false;
                }

                break;
            case 17:
                await ReopenAsync();
                break;
            default:
                await _world.DelayAsync(_random.Next(0, 1500));
                break;
        }
    }

    private CancellationTokenSource? DrawCancellation() =>
        _random.Chance(200)
            ? new CancellationTokenSource(TimeSpan.FromMilliseconds(_random.Next(0, 80)), _world.Nodes.World.Time)
            : null;

    private async Task OpenAsync()
    {
        while (_graft.State != System.Data.ConnectionState.Open)
        {
            try
            {
                await _graft.OpenAsync(CancellationToken.None);
            }
            catch (GraftSqlException away)
            {
                Assert.True(away.IsTransient, $"{away}");
            }
        }
    }

    // Close rolls back the transaction. The last rowid and change counts stay with the connection object.
    private async Task ReopenAsync()
    {
        bool isSame = _random.Chance(500);
        Note(isSame ? "close and open" : "dispose, and open another connection");
        await (isSame ? _graft.CloseAsync() : _graft.DisposeAsync().AsTask());
        if (_localTransaction is not null)
        {
            await _localTransaction.DisposeAsync();
        }

        // SQLite's counters include the changes of a rolled-back transaction. So do the node's, but they are no longer
        // available.
        _knowsMemory &= isSame && _transaction is null;
        (_transaction, _localTransaction, _isInDoubt) = (null, null, false);
        _graft = isSame ? _graft : _source.CreateConnection();
        await OpenAsync();
    }

    private async Task BeginAsync()
    {
        Note("begin");
        try
        {
            _transaction = await _graft.BeginTransactionAsync(CancellationToken.None);
        }
        catch (GraftSqlException failed) when (failed.IsTransient)
        {
            // Taking the write lock needs a leader. The following steps check that no transaction is left open.
            Note($"    rejected: {failed.Message}");
            _counts.Rejected++;
            return;
        }

        _localTransaction = (SqliteTransaction)await _local.BeginTransactionAsync(CancellationToken.None);
        _isInDoubt = false;
    }

    // Retries on transient errors, as any application would, until there is a result.
    private async Task RepeatAsync(ModelCall call)
    {
        while (!await JudgeAsync(call, call.RunAsync(_graft, null, CancellationToken.None))) { }
    }

    private async Task CallAsync(int count)
    {
        var calls = new List<(ModelCall Call, Task<string> Running, CancellationTokenSource? Cancelling)>();
        for (int i = 0; i < count; i++)
        {
            ModelCall call = _draws.Draw(_knowsMemory && count == 1, _transaction is null && count == 1);
            if (count > 1 && call.Kind == ModelCallKind.Read)
            {
                // An open reader would overlap the next call, both here and with Microsoft's provider.
                call = call with { Kind = ModelCallKind.Run };
            }

            CancellationTokenSource? cancelling = DrawCancellation();
            calls.Add((call, call.RunAsync(_graft, _transaction, cancelling?.Token ?? default), cancelling));
        }

        foreach ((ModelCall call, Task<string> running, CancellationTokenSource? cancelling) in calls)
        {
            await JudgeAsync(call, running);
            cancelling?.Dispose();
        }
    }

    // Returns false if the call had no effect for a transient reason.
    private async Task<bool> JudgeAsync(ModelCall call, Task<string> running)
    {
        _counts.Calls++;
        string got;
        try
        {
            got = await running;
        }
        catch (OperationCanceledException)
        {
            Note($"{call}\n    cancelled");
            _counts.Cancelled++;
            _isInDoubt = _transaction is not null;
            _knowsMemory = false;
            return false;
        }
        catch (GraftSqlException failed) when (failed.IsOutcomeUnknown)
        {
            Assert.Null(_transaction);
            _counts.Unknown++;
            bool isDone = await HasTakenEffectAsync(_graft, failed);
            Note($"{call}\n    unknown, and then known as {(isDone ? "done" : "void")}: {failed.Message}");
            if (isDone)
            {
                await RunLocallyAsync(call);
            }

            _knowsMemory = false;
            return isDone;
        }
        catch (GraftSqlException failed) when (failed.IsTransient || (_isInDoubt && HasEnded(failed)))
        {
            Note($"{call}\n    rejected: {failed.Message}");
            _counts.Rejected++;
            _isInDoubt = _transaction is not null;
            _knowsMemory = false;
            return false;
        }
        catch (InvalidOperationException lost)
            when (lost.Message.Contains("has no record of an inserted row", StringComparison.Ordinal))
        {
            // The node that ran the last transaction was lost.
            Note($"{call}\n    isn't known");
            return false;
        }
        catch (Exception failed) when (failed is SqliteException or InvalidOperationException)
        {
            got = Outcome.Of(failed);
        }

        Note($"{call}\n    {Short(got)}");
        string expected = await RunLocallyAsync(call);
        Assert.True(expected == got, $"{call}\nexpected {Short(expected)}\ngot      {Short(got)}");
        _knowsMemory |= call.IsInsert && !got.Contains("Exception", StringComparison.Ordinal);
        if (call.IsBegin && got.StartsWith(nameof(SqliteException), StringComparison.Ordinal))
        {
            // Both connections now have an open transaction. It was begun with SQL, so end it with SQL.
            await _local.ExecuteAsync("ROLLBACK");
            await _graft.SendAsync("ROLLBACK", CancellationToken.None);
            _knowsMemory = false;
        }

        return true;
    }

    // On Graft a multi-statement command is atomic, so wrap it in a local transaction.
    private async Task<string> RunLocallyAsync(ModelCall call)
    {
        await using SqliteTransaction? whole =
            _localTransaction is null && !call.IsBegin
                ? (SqliteTransaction)await _local.BeginTransactionAsync(CancellationToken.None)
                : null;
        try
        {
            string expected = await call.RunAsync(_local, whole ?? _localTransaction, CancellationToken.None);
            await (whole?.CommitAsync(CancellationToken.None) ?? Task.CompletedTask);
            return expected;
        }
        catch (Exception failed) when (failed is SqliteException or InvalidOperationException)
        {
            // SQLite's counters still include the changes that were rolled back.
            _knowsMemory = false;
            return Outcome.Of(failed);
        }
    }

    private async Task EndAsync(bool isCommit)
    {
        if (_transaction is not { } transaction)
        {
            return;
        }

        bool isDone = isCommit ? await CommitAsync(transaction) : false;
        Note(isCommit ? $"commit: {(isDone ? "done" : "void")}" : "roll back");
        if (!isDone && transaction.Connection is not null)
        {
            await (
                _random.Chance(500)
                    ? transaction.RollbackAsync(CancellationToken.None)
                    : transaction.DisposeAsync().AsTask()
            );
        }

        _counts.Commits += isDone ? 1 : 0;
        await (
            isDone
                ? _localTransaction!.CommitAsync(CancellationToken.None)
                : _localTransaction!.RollbackAsync(CancellationToken.None)
        );
        _knowsMemory &= isDone || !_isInDoubt;
        (_transaction, _localTransaction, _isInDoubt) = (null, null, false);
    }

    private async Task<bool> CommitAsync(GraftTransaction transaction)
    {
        for (bool wasUnknown = false; ; )
        {
            try
            {
                await transaction.CommitAsync(CancellationToken.None);
                return true;
            }
            catch (GraftSqlException failed) when (failed.IsOutcomeUnknown)
            {
                Note($"commit: {failed.Message}");
                _counts.Unknown++;
                wasUnknown = true;
                if (_random.Chance(500))
                {
                    bool isDone = await HasTakenEffectAsync(_graft, failed);
                    await transaction.DisposeAsync();
                    return isDone;
                }
            }
            catch (GraftSqlException failed)
            {
                Note($"commit: {failed.Message}");
                Assert.True(failed.IsTransient || _isInDoubt || wasUnknown, $"{failed}");
                _counts.Rejected++;
                return false;
            }
        }
    }

    private static bool HasEnded(GraftSqlException failed) =>
        failed.Message.Contains("the transaction has ended", StringComparison.Ordinal);

    private static string Short(string text) =>
        text.Length <= 300 ? text : $"{text[..150]} … {text[^100..]} ({text.Length}, {Hash(text)})";

    private static int Hash(string text) =>
        Encoding.UTF8.GetBytes(text).Aggregate(17, static (sum, next) => unchecked((sum * 31) + next));

    private void Note(string step)
    {
        _story.Enqueue($"{_world.Nodes.World.Time.Elapsed:mm\\:ss\\.fff} {step}");
        if (_story.Count > KeptSteps)
        {
            _story.Dequeue();
        }
    }
}
