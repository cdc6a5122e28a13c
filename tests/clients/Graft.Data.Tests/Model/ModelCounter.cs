namespace Graft.Data.Tests;

/// <summary>A counter that all applications increment in read-modify-write transactions.</summary>
internal sealed class ModelCounter
{
    private long _raised;

    internal async Task CreateAsync(GraftDataSource source)
    {
        await using GraftConnection connection = await source.OpenConnectionAsync(CancellationToken.None);
        await connection.SendAsync("CREATE TABLE counter(n); INSERT INTO counter VALUES (0)", CancellationToken.None);
    }

    /// <summary>Tries to increment the counter, and records whether the increment took effect.</summary>
    internal async Task RaiseAsync(GraftConnection connection, ModelCounts counts, CancellationToken cancellation)
    {
        try
        {
            await connection.InTransactionAsync(
                async _ =>
                {
                    long before = (long)(await connection.FetchAsync("SELECT n FROM counter", cancellation))!;
                    await connection.SendAsync($"UPDATE counter SET n = {before + 1}", cancellation);
                },
                cancellation
            );
            _raised++;
        }
        catch (OperationCanceledException)
        {
            counts.Cancelled++;
        }
        catch (GraftSqlException failed) when (failed.IsOutcomeUnknown)
        {
            counts.Unknown++;
            _raised += await ModelProgram.HasTakenEffectAsync(connection, failed) ? 1 : 0;
        }
        catch (GraftSqlException failed) when (failed.IsTransient)
        {
            counts.Rejected++;
        }
    }

    internal async Task CheckAsync(GraftDataSource source)
    {
        await using GraftConnection connection = await source.OpenConnectionAsync(CancellationToken.None);
        Assert.Equal(_raised, await connection.FetchAsync("SELECT n FROM counter", CancellationToken.None));
    }
}
