using System.Data;
using System.Data.Common;
using Graft.Data;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs this build's ADO.NET provider against nodes of <see cref="Settings.ReleasedCommit"/>.</summary>
[Trait("Tier", "All")]
[Trait("Job", "Packages")]
public sealed class ReleasedNodesAdoNetTests : IAsyncDisposable
{
    // The result is fetched in several parts.
    private const int LargeRows = 5_000;
    private const string Large =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < @n) SELECT i, zeroblob(200) FROM n";

    private const string Insert = "INSERT INTO t VALUES (@n)";
    private const string Count = "SELECT count(*) FROM t WHERE step = @n";

    private readonly GraftNodes _nodes = new(workload: TimeSpan.FromMinutes(1));

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    [Trait("Needs", "released-cli")]
    public async Task Open_connections_keep_working_while_the_leaders_release_changes()
    {
        string released = Prepared.PathOf($"released-cli-{Settings.ReleasedCommit}");
        _nodes.Program = released;
        await _nodes.StartAsync(3);
        string settings = $"Host={string.Join(',', _nodes.Addresses)};Pooling=False;Default Timeout=240";
        await using var linearizable = new GraftConnection(settings);
        await using var lease = new GraftConnection($"{settings};Consistency=Lease");
        await linearizable.OpenAsync(_nodes.Bound);
        await lease.OpenAsync(_nodes.Bound);
        await QueryAsync(linearizable, "CREATE TABLE t(step)", 0);

        // Only the release, an upgraded leader, an upgraded follower, and a leader that was rolled back.
        (string? Program, int Leader)[] steps = [(null, 0), (GraftCommand.Project, 0), (null, 1), (released, 0)];
        foreach ((int step, (string? program, int leader)) in steps.Index())
        {
            if (program is not null)
            {
                await _nodes[0].StopAsync(_nodes.Bound);
                _nodes.Program = program;
                await _nodes.RestartAsync(0);
            }

            await _nodes.MakeLeaderAsync(leader);
            await AssertWorksAsync(linearizable, 2 * step);
            await AssertWorksAsync(lease, (2 * step) + 1);
        }

        Assert.Equal(4L * 2 * steps.Length, await QueryAsync(lease, "SELECT count(*) FROM t", 0));
    }

    private async Task AssertWorksAsync(GraftConnection connection, int step)
    {
        Assert.Equal(0L, await QueryAsync(connection, Count, step));
        await QueryAsync(connection, Insert, step);
        long rows = 1;
        foreach (
            IsolationLevel level in (IsolationLevel[])
                [IsolationLevel.Serializable, IsolationLevel.ReadUncommitted, IsolationLevel.Snapshot]
        )
        {
            await using GraftTransaction transaction = await connection.BeginTransactionAsync(level, _nodes.Bound);
            await QueryAsync(connection, Insert, step);
            Assert.Equal(++rows, await QueryAsync(connection, Count, step));
            await transaction.CommitAsync(_nodes.Bound);
        }

        await using (GraftTransaction transaction = await connection.BeginTransactionAsync(_nodes.Bound))
        {
            await QueryAsync(connection, Insert, step);
            Assert.Equal(LargeRows, await CountLargeAsync(connection));
            await transaction.RollbackAsync(_nodes.Bound);
        }

        Assert.Equal(rows, await QueryAsync(connection, Count, step));
        Assert.Equal(LargeRows, await CountLargeAsync(connection));
    }

    private static DbCommand CreateCommand(GraftConnection connection, string sql, int n)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        command.Parameters.Add(new GraftParameter("n", n));
        return command;
    }

    private async Task<object?> QueryAsync(GraftConnection connection, string sql, int n)
    {
        await using DbCommand command = CreateCommand(connection, sql, n);
        return await command.ExecuteScalarAsync(_nodes.Bound);
    }

    private async Task<int> CountLargeAsync(GraftConnection connection)
    {
        await using DbCommand command = CreateCommand(connection, Large, LargeRows);
        await using DbDataReader reader = await command.ExecuteReaderAsync(_nodes.Bound);
        int rows = 0;
        while (await reader.ReadAsync(_nodes.Bound))
        {
            Assert.Equal(++rows, reader.GetInt32(0));
        }

        return rows;
    }
}
