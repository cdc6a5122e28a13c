using System.IO.Hashing;
using System.Text;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The parsed SQL text of a driver's request. Immutable, so that connections can share it.</summary>
internal sealed class DriverStatement
{
    private const int CachedBytesMax = 2 << 10;

    // Applications repeat a few texts. A text replaces any other that has the same slot.
    private static readonly DriverStatement?[] Cache = new DriverStatement?[1024];

    private readonly ReadOnlyMemory<byte> _sql;
    private readonly SqlStatement _unbound;
    private readonly StatementScan _scan;

    private DriverStatement(ReadOnlyMemory<byte> sql)
    {
        (_sql, _scan) = (sql, StatementScan.Of(ValidateText(sql).Span));

        // Without trailing comments or whitespace, later stages needn't split the text again for each row.
        SqlStatement text = SqlStatement.FromUtf8(sql);
        _unbound = _scan.Count == 1 && text.Split() is [var only] ? only : text;
        if (sql.Length <= CachedBytesMax)
        {
            // Later stages read the text as a string, which the bound copies then share.
            _ = _unbound.Sql;
        }
    }

    internal StatementInfo Info => _scan.Info;

    /// <summary>Whether the text contains only whitespace, comments and semicolons.</summary>
    internal bool IsEmpty => _scan.Count == 0;

    /// <exception cref="HranaException">The text isn't valid UTF-8.</exception>
    internal static DriverStatement Of(ReadOnlyMemory<byte> sql)
    {
        if (sql.Length > CachedBytesMax)
        {
            return new DriverStatement(sql);
        }

        ref DriverStatement? slot = ref Cache[XxHash3.HashToUInt64(sql.Span) % (ulong)Cache.Length];
        return slot is { } known && known._sql.Span.SequenceEqual(sql.Span)
            ? known
            : slot = new DriverStatement(sql.ToArray());
    }

    /// <exception cref="HranaException">The text isn't valid UTF-8.</exception>
    internal static ReadOnlyMemory<byte> ValidateText(ReadOnlyMemory<byte> sql) =>
        Utf8.IsValid(sql.Span)
            ? sql
            : throw new HranaException(
                HranaException.Malformed,
                "the SQL text is not valid UTF-8; send binary data as a value"
            );

    /// <summary>Decodes a request's values, and returns a statement for each row.</summary>
    /// <exception cref="HranaException">The text isn't one statement, or the values don't match it.</exception>
    /// <exception cref="SqlFormatException">The values are malformed.</exception>
    internal ConnectionStatement[] Bind(RequestFrame request)
    {
        bool isPlain =
            _scan is { Count: 1, Names.Count: 0 }
            && request.ValuesPerRow == _scan.ParameterCount
            && !request.Has(RequestOptions.Named);
        var reader = new SqlByteReader(request.Values);
        var statements = new ConnectionStatement[request.RowCount];
        for (int row = 0; row < statements.Length; row++)
        {
            SqlParameter[] values = isPlain ? ReadPlain(ref reader) : ReadAndMatch(ref reader, request);
            statements[row] = new ConnectionStatement(_unbound with { Parameters = values }, Info);
        }

        reader.ExpectEnd();
        return statements;
    }

    /// <summary>Returns the result of <see cref="DriverOperation.Describe"/>.</summary>
    /// <exception cref="HranaException">The text contains several statements.</exception>
    internal SqlRows Describe()
    {
        if (!IsEmpty)
        {
            StatementBinder.RequireOne(_scan);
        }

        var names = new SqlValue[_scan.ParameterCount];
        for (int at = 0; at < names.Length; at++)
        {
            names[at] = _scan.FindNumbered(at + 1) is { } numbered ? SqlValue.FromText(numbered) : default;
        }

        foreach ((string name, int number) in _scan.Names)
        {
            names[number - 1] = SqlValue.FromText(name);
        }

        int kind = Info switch
        {
            { Keyword: "" } or { Kind: StatementKind.Read } => 0,
            { ChangesRows: true, Keyword: not "WITH" } => 1,
            { IsControl: true } => 2,
            _ => 3,
        };
        return new SqlRows(0, [new SqlColumn("name", "", "")], names, kind, 0);
    }

    private SqlParameter[] ReadPlain(ref SqlByteReader reader)
    {
        var values = new SqlParameter[_scan.ParameterCount];
        for (int at = 0; at < values.Length; at++)
        {
            values[at] = new SqlParameter(null, reader.ReadValue(isParameter: false));
        }

        return values;
    }

    private SqlParameter[] ReadAndMatch(ref SqlByteReader reader, RequestFrame request)
    {
        List<SqlValue> positional = [];
        List<(string, SqlValue)> named = [];
        for (int left = request.ValuesPerRow; left > 0; left--)
        {
            ReadOnlyMemory<byte> name = request.Has(RequestOptions.Named)
                ? reader.ReadBlob("the length of a name")
                : default;
            SqlValue value = reader.ReadValue(isParameter: false);
            if (name.IsEmpty)
            {
                positional.Add(value);
            }
            else
            {
                named.Add((Encoding.UTF8.GetString(name.Span), value));
            }
        }

        return StatementBinder.Bind(
            new HranaStatement(default, positional, named, WantsRows: true) { AllowsUnusedNames = true },
            _scan
        );
    }
}
