using System.Buffers.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Builds the statements that insert a file's rows into the target table.</summary>
internal sealed class RowInsert
{
    // A node's overhead for a statement is negligible compared with this many values.
    private const int JoinedValues = 500;

    private readonly ImportTarget _target;
    private readonly int[] _stored;
    private readonly bool[] _isForNumbers;
    private readonly int _joinedRows;
    private readonly string _single;
    private readonly string _joined;

    /// <param name="target">The table or view.</param>
    /// <param name="convertsIntegers">Must be false for a view, whose trigger gets each value without affinity.</param>
    internal RowInsert(ImportTarget target, bool convertsIntegers = false)
    {
        IReadOnlyList<TableColumn> columns = target.Columns;
        _target = target;
        _stored = target.Stored;
        _isForNumbers = Array.ConvertAll(_stored, at => convertsIntegers && columns[at].IsForNumbers);

        // A vector's type is a subtype, which SQLite may drop from the rows of a VALUES list.
        bool hasVector = columns.Any(static column => column.VectorParameter is not null);
        _joinedRows = hasVector ? 1 : Math.Max(1, JoinedValues / _stored.Length);
        string names = string.Join(',', _stored.Select(at => ImportTarget.Quoted(columns[at].Name)));
        string row = $"({string.Join(',', _stored.Select(at => columns[at].VectorParameter ?? "?"))})";
        _single = $"INSERT INTO {ImportTarget.Quoted(target.Table)}({names}) VALUES{row}";
        _joined = _single + string.Concat(Enumerable.Repeat($",{row}", _joinedRows - 1));
    }

    internal ImportStep StepOf(ImportRow row)
    {
        var parameters = new SqlParameter[_stored.Length];
        for (int parameter = 0; parameter < parameters.Length; parameter++)
        {
            int at = _stored[parameter];
            SqlValue value = at < row.Values.Length ? _target.Convert(at, row.Values[at]) : SqlValue.Null;
            parameters[parameter] = new(null, _isForNumbers[parameter] ? AsInteger(value) : value);
        }

        int size = _single.Length + 8;
        foreach (SqlValue value in row.Values)
        {
            size += value.Kind is SqlValueKind.Text or SqlValueKind.Blob ? value.Length + 4 : 10;
        }

        return new ImportStep(row.Line, new SqlStatement(_single, parameters), size);
    }

    /// <summary>Combines steps from <see cref="StepOf"/> into statements that each insert several rows.</summary>
    /// <remarks>The remaining rows stay single, so that a node has only two texts to compile and cache.</remarks>
    internal List<SqlStatement> Join(List<ImportStep> steps)
    {
        List<SqlStatement> statements = [];
        int at = 0;
        while (_joinedRows > 1 && steps.Count - at >= _joinedRows)
        {
            var parameters = new SqlParameter[_joinedRows * _stored.Length];
            for (int row = 0; row < _joinedRows; row++)
            {
                ((SqlParameter[])steps[at++].Statement.Parameters).CopyTo(parameters.AsSpan(row * _stored.Length));
            }

            statements.Add(new SqlStatement(_joined, parameters));
        }

        statements.AddRange(steps.Skip(at).Select(static step => step.Statement));
        return statements;
    }

    // The column's affinity would convert the text anyway, but only after the node has copied and hashed it.
    private static SqlValue AsInteger(SqlValue value) =>
        value is { Kind: SqlValueKind.Text, Length: <= NumberStats.LongestExact }
        && Utf8Parser.TryParse(value.Bytes.Span, out long integer, out int length)
        && length == value.Length
            ? SqlValue.FromInteger(integer)
            : value;
}
