using System.Data.Common;
using System.Globalization;

namespace Graft.Data.Tests;

/// <summary>
/// SQL text with no statements, or with whitespace and comments around them, behaves as in Microsoft.Data.Sqlite.
/// </summary>
public sealed class EmptyTextTests(SharedServer server)
{
    public static TheoryData<string> Texts =>
        [
            "",
            " ",
            "\r\n\t",
            ";",
            ";;",
            " ; ; ",
            "-- text",
            "-- text\n",
            "--",
            "/* text */",
            "/**/",
            "/* two\nlines */;",
            "/* never ended",
            "-- one\n;/* two */;\n-- three",
            "\uFEFF",
            "SELECT 1",
            ";;SELECT 1;;",
            "-- before\nSELECT 1 -- behind",
            "/* a */SELECT/* b */1/* c */;/* d */",
            "SELECT 1;;SELECT 2",
            "SELECT 1; -- between\n; SELECT 2 WHERE 0;/* last */",
            "SELECT ';' -- ;\n;SELECT 2;--",
        ];

    [Theory]
    [MemberData(nameof(Texts))]
    public void SQL_without_a_statement_is_not_an_error(string text)
    {
        using DbConnection local = LocalSqlite.Open();
        using GraftConnection connection = server.Open();

        Assert.Equal(Describe(local, text), Describe(connection, text));
        using GraftTransaction transaction = connection.BeginTransaction();
        Assert.Equal(Describe(local, text), Describe(connection, text));
        transaction.Commit();
    }

    [Fact]
    public void A_batch_may_have_commands_without_a_statement()
    {
        using GraftConnection connection = server.Open();
        using var batch = new GraftBatch(connection);

        Assert.Null(batch.ExecuteScalar());
        Assert.Equal(-1, batch.ExecuteNonQuery());
        foreach (string text in (string[])["", "-- one", "SELECT 1", "/* two */;", "SELECT 2", ";"])
        {
            batch.BatchCommands.Add(new GraftBatchCommand { CommandText = text });
        }

        using GraftDataReader reader = batch.ExecuteReader();
        Assert.True(reader.Read());
        Assert.Equal(1, reader.GetInt32(0));
        Assert.True(reader.NextResult());
        Assert.True(reader.Read());
        Assert.Equal(2, reader.GetInt32(0));
        Assert.False(reader.NextResult());
    }

    private static string Describe(DbConnection connection, string text)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        return string.Join('\n', Calls(command));
    }

    private static IEnumerable<string> Calls(DbCommand command)
    {
        yield return Outcome.Of(() => command.ExecuteNonQuery());
        yield return Outcome.Of(command.ExecuteScalar);
        using DbDataReader reader = command.ExecuteReader();
        do
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"{reader.FieldCount} {reader.HasRows}");
            while (reader.Read())
            {
                yield return Outcome.Of(() => reader.GetValue(0));
            }

            yield return Outcome.Of(() => reader.GetName(0));
        } while (reader.NextResult());

        yield return Outcome.Of(() => reader.GetValue(0));
        reader.Close();
        yield return Outcome.Of(() => reader.RecordsAffected);
    }
}
