using System.Data.Common;
using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>Tests features that programs written for other ADO.NET providers rely on.</summary>
public sealed class ProviderFeatureTests(SharedServer server)
{
    [Fact]
    public void A_SqliteParameter_binds_its_current_value_as_on_a_local_file()
    {
        using DbConnection local = LocalSqlite.Open();
        using GraftConnection graft = server.Open();
        SqliteParameter[] parameters =
        [
            new("a", 0),
            new("b", 19.99m),
            new("c", Guid.AllBitsSet) { SqliteType = SqliteType.Blob },
            new("d", "truncated") { Size = 2 },
            new("e", DateTime.UnixEpoch),
            new("f", new ReadOnlyMemory<byte>([1, 2])),
        ];
        using DbCommand expected = local.CreateCommand(),
            actual = graft.CreateCommand();
        expected.CommandText = actual.CommandText = "SELECT @a || quote(@b) || quote(@c) || @d || @e || quote(@f)";

        expected.Parameters.AddRange(parameters);
        actual.Parameters.AddRange(parameters);
        parameters[0].Value = "changed";

        Assert.Equal(expected.ExecuteScalar(), actual.ExecuteScalar());
        Assert.Same(parameters[1], actual.Parameters["b"]);
        actual.Parameters.Remove(parameters[0]);
        Assert.Equal(parameters[1..], actual.Parameters.Cast<SqliteParameter>());
    }

    [Fact]
    public void A_batch_of_a_data_source_runs_repeatedly()
    {
        using var source = new GraftDataSource(server.ConnectionString);
        using DbBatch batch = source.CreateBatch();
        DbBatchCommand command = batch.CreateBatchCommand();
        batch.BatchCommands.Add(command);

        command.CommandText = "SELECT missing";
        Assert.Same(command, Assert.Throws<GraftSqlException>(() => batch.ExecuteNonQuery()).BatchCommand);
        command.CommandText = "SELECT 7";
        Assert.Equal(7L, batch.ExecuteScalar());
        using DbDataReader reader = batch.ExecuteReader();
        Assert.True(reader.Read());
    }

    [Fact]
    public void Port_applies_to_the_hosts_without_one()
    {
        var settings = new GraftConnectionStringBuilder("Port=7000;Host=a,b:1,[::1]");

        Assert.Equal("a:7000,b:1,[::1]:7000", string.Join(',', settings.Addresses));
        Assert.Throws<ArgumentException>(() => settings.Port = 65536);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("", SqlActivityKind.Query)]
    [InlineData("CREATE TABLE t AS", SqlActivityKind.Write)]
    [InlineData("BEGIN; SELECT 1; SAVEPOINT s;", SqlActivityKind.Transaction)]
    public async Task The_activity_list_shows_the_application_name(string prefix, SqlActivityKind kind)
    {
        const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using GraftTestServer own = await GraftTestServer.StartAsync(cancellation: cancellation);
        await using var connection = new GraftConnection($"{own.ConnectionString};Application Name=billing");
        await connection.OpenAsync(cancellation);
        SqliteDatabase database = own.Server.Database;
        SqlActivity? work = null;

        Task running = connection.SendAsync($"{prefix} {Endless}", cancellation);
        await Poll.UntilAsync(() =>
            (
                work = database
                    .ListActivity()
                    .FirstOrDefault(static each => each.Sql.Contains(Endless, StringComparison.Ordinal))
            )
                is not null
            && database.Cancel(work.Id)
        );

        await Assert.ThrowsAsync<GraftSqlException>(() => running);
        Assert.Equal((kind, "billing"), (work!.Kind, work.Application));
    }
}
