using System.Data.Common;
using System.Globalization;

namespace Graft.Data.Tests;

/// <summary>How a command is run.</summary>
internal enum ModelCallKind
{
    Run,
    Scalar,
    Read,
}

/// <summary>A command that an application runs on both databases.</summary>
/// <param name="Sql">The SQL text.</param>
/// <param name="Kind">How the command is executed.</param>
/// <param name="Rows">The maximum number of rows to read from each result.</param>
internal sealed record ModelCall(string Sql, ModelCallKind Kind, int Rows)
{
    /// <summary>Whether the SQL begins its own transaction.</summary>
    internal bool IsBegin => Sql.StartsWith("BEGIN", StringComparison.Ordinal);

    /// <summary>Whether the first statement is an insert.</summary>
    internal bool IsInsert => Sql.StartsWith("INSERT", StringComparison.Ordinal);

    /// <summary>Runs the command and returns its result as a string.</summary>
    internal async Task<string> RunAsync(
        DbConnection connection,
        DbTransaction? transaction,
        CancellationToken cancellation
    )
    {
        await using DbCommand command = connection.CreateCommand();
        (command.CommandText, command.Transaction) = (Sql, transaction);
        switch (Kind)
        {
            case ModelCallKind.Run:
                // Microsoft's provider counts the last changed rows again for BEGIN and COMMIT.
                int rows = await command.ExecuteNonQueryAsync(cancellation);
                return IsBegin ? "done" : $"{rows} rows";
            case ModelCallKind.Scalar:
                return Show(await command.ExecuteScalarAsync(cancellation));
            default:
                return await ReadAsync(command, cancellation);
        }
    }

    public override string ToString() => $"{Kind}{(Kind == ModelCallKind.Read ? $" {Rows}" : "")}: {Sql}";

    private static string Show(object? value) => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";

    private async Task<string> ReadAsync(DbCommand command, CancellationToken cancellation)
    {
        var text = new List<string>();
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancellation);
        do
        {
            for (int row = 0; row < Rows && await reader.ReadAsync(cancellation); row++)
            {
                text.Add(
                    string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(at => Show(reader.GetValue(at))))
                );
            }

            text.Add(";");
        } while (await reader.NextResultAsync(cancellation));

        return string.Join(' ', text);
    }
}
