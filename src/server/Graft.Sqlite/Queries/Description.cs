using System.Text;

namespace Graft.Sqlite;

/// <summary>Prepares a statement on a reader and returns its parameters and columns.</summary>
internal static class Description
{
    // SQLite calls the progress handler while loading the schema, so the timeout must leave ample time for the load.
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(10);

    /// <summary>Describes the first statement of an SQL text.</summary>
    /// <param name="reader">A reader with an open transaction.</param>
    /// <param name="sql">The SQL text in UTF-8.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    internal static SqlDescription Of(Reader reader, ReadOnlySpan<byte> sql, CancellationToken cancellation)
    {
        reader.Hooks.Begin(TimeMax, cancellation);
        ReadAuthorizer authorizer = reader.Hooks.Authorizer;
        try
        {
            reader.RefreshSchema();
            if (sql.Contains((byte)0))
            {
                return Refused(ResultCode.Error, SqlErrors.Standard.NulCharacter);
            }

            // SQLite can't compile this statement, which has neither parameters nor columns.
            if (ColumnAlteration.Read(sql) is not null)
            {
                return new SqlDescription([], []);
            }

            // Describing compiles the statement, so the same compile limits apply.
            SqlCost cost = reader.Measure.First(sql, reader.Costs, out _);
            if (cost.FindQueryError() is { } tooExpensive)
            {
                return Refused(ResultCode.TooBig, tooExpensive);
            }

            (authorizer.IsTrusted, authorizer.Refusal) = (false, null);
            int code = reader.Gate.TryPrepare(
                SqliteLibrary.Preparable(sql),
                reader.Names,
                authorizer.Rights,
                isWrite: false,
                out SqliteStatement? statement,
                out _
            );
            string? refusal = authorizer.Refusal ?? reader.Gate.Refusal;
            authorizer.IsTrusted = true;
            using (statement)
            {
                if (code != ResultCode.Ok)
                {
                    (code, string message) = SqlErrors.Standard.Translate(code, reader.Connection.Message, refusal);
                    return Refused(code, message);
                }

                return statement is null
                    ? Refused(ResultCode.Misuse, "the SQL text contains no statement")
                    : Of(statement);
            }
        }
        finally
        {
            authorizer.IsTrusted = true;
            reader.Hooks.End();
        }
    }

    private static SqlDescription Of(SqliteStatement statement)
    {
        string?[] parameters = [.. Enumerable.Range(1, statement.ParameterCount).Select(statement.FullParameterName)];
        SqlColumn[] columns =
        [
            .. Enumerable
                .Range(0, statement.ColumnCount)
                .Select(column => new SqlColumn(
                    Encoding.UTF8.GetString(statement.Name(column)),
                    Encoding.UTF8.GetString(statement.DeclaredType(column)),
                    Encoding.UTF8.GetString(statement.Table(column))
                )),
        ];
        return new SqlDescription(parameters, columns)
        {
            IsExplain = statement.IsExplain,
            IsReadOnly = statement.IsReadOnly,
        };
    }

    private static SqlDescription Refused(int code, string message) =>
        new([], []) { Failure = new SqlFailure(0, code, message) };
}
