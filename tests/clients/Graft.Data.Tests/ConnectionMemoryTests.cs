using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Graft.Data.Tests;

/// <summary>A connection's last rowid and change counts are either correct or reported as unknown.</summary>
public sealed class ConnectionMemoryTests(SharedServer server)
{
    private const string All = "SELECT last_insert_rowid() || ' ' || changes() || ' ' || total_changes()";

    private const string Long = """
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000)
        SELECT i, printf('%099d', i) FROM n
        """;

    /// <summary>Dapper opens a closed connection for each command.</summary>
    [Fact]
    public async Task The_last_rowid_survives_reopening_the_connection()
    {
        await using var connection = new GraftConnection(server.ConnectionString);
        await connection.ExecuteAsync("CREATE TABLE reopened(id INTEGER PRIMARY KEY, parent)");
        await connection.ExecuteAsync("INSERT INTO reopened VALUES (70, NULL)");

        Assert.Equal(70, await connection.ExecuteScalarAsync<long>("SELECT last_insert_rowid()"));
        await connection.ExecuteAsync("INSERT INTO reopened(parent) VALUES (last_insert_rowid())");
        Assert.Equal(70, await connection.ExecuteScalarAsync<long>("SELECT max(parent) FROM reopened"));
    }

    [Fact]
    public void Querying_the_last_rowid_on_another_connection_throws()
    {
        using GraftConnection connection = server.Open();
        using GraftConnection other = server.Open();
        connection.Run("CREATE TABLE others_row(id INTEGER PRIMARY KEY)");
        connection.Run("INSERT INTO others_row VALUES (71)");

        var unknown = Assert.Throws<InvalidOperationException>(() => other.Ask("SELECT last_insert_rowid()"));

        Assert.Contains("RETURNING", unknown.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// A statement's change count comes at the end of its response, which the caller may not have read.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Rowid_and_change_counts_match_SQLite_after_a_large_result(bool isInTransaction, bool isRead)
    {
        using GraftConnection graft = server.Open();
        using SqliteConnection local = LocalSqlite.Open();
        string table = $"long_memory_{isInTransaction}_{isRead}";

        string[] told =
        [
            .. new DbConnection[] { local, graft }.Select(connection =>
            {
                connection.Execute($"CREATE TABLE {table}(id INTEGER PRIMARY KEY, text)");
                connection.Execute($"INSERT INTO {table} VALUES (-5, '')");
                using DbTransaction? transaction = isInTransaction ? connection.BeginTransaction() : null;
                using (DbCommand command = connection.CreateCommand())
                {
                    command.Transaction = transaction;
                    command.CommandText = $"INSERT INTO {table} {Long} RETURNING text";
                    using DbDataReader reader = command.ExecuteReader();
                    while (reader.Read() && isRead) { }
                }

                string within = connection.ExecuteScalar<string>(All, transaction: transaction)!;
                transaction?.Commit();
                return $"{within}, {connection.ExecuteScalar<string>(All)}";
            }),
        ];

        Assert.Equal(told[0], told[1]);
    }
}
