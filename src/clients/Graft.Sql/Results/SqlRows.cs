namespace Graft.Sqlite;

/// <summary>The result of a completed statement that returns columns.</summary>
public sealed record SqlRows : SqlResult
{
    private readonly ReadOnlyMemory<SqlValue> _values;
    private readonly EncodedRows? _encoded;

    /// <summary>Creates a result from a flat array of values.</summary>
    /// <param name="item">The index, in the request, of the SQL text that contains the statement.</param>
    /// <param name="columns">The columns. Must not be empty.</param>
    /// <param name="values">The values in row-major order, one per column in each row.</param>
    /// <param name="rowsAffected">
    /// The number of rows that the statement changed, which can be positive with <c>RETURNING</c>.
    /// </param>
    /// <param name="lastRowId">
    /// The rowid of the last row inserted so far in this request, or zero before the first insert.
    /// </param>
    /// <exception cref="ArgumentException">There are no columns, or the last row is incomplete.</exception>
    public SqlRows(
        int item,
        IReadOnlyList<SqlColumn> columns,
        ReadOnlyMemory<SqlValue> values,
        long rowsAffected,
        long lastRowId
    )
        : base(item)
    {
        ArgumentNullException.ThrowIfNull(columns);
        if (columns.Count == 0 || values.Length % columns.Count != 0)
        {
            throw new ArgumentException(
                "There must be at least one column, and the number of values must be a multiple of the number of "
                    + $"columns, but there are {values.Length} values and {columns.Count} columns.",
                nameof(values)
            );
        }

        (Columns, _values, RowsAffected, LastRowId) = (columns, values, rowsAffected, lastRowId);
    }

    internal SqlRows(int item, IReadOnlyList<SqlColumn> columns, EncodedRows rows, long rowsAffected, long lastRowId)
        : base(item) => (Columns, _encoded, RowsAffected, LastRowId) = (columns, rows, rowsAffected, lastRowId);

    /// <summary>The columns. There is at least one, and names need not be unique.</summary>
    public IReadOnlyList<SqlColumn> Columns { get; }

    /// <summary>
    /// The number of rows that the statement inserted, updated or deleted, which can be positive with <c>RETURNING</c>.
    /// </summary>
    public long RowsAffected { get; }

    /// <summary>The rowid of the last row inserted so far in this request, or zero before the first insert.</summary>
    public long LastRowId { get; }

    /// <summary>The number of rows.</summary>
    public int Count => _encoded?.Count ?? _values.Length / Columns.Count;

    /// <summary>The bytes that the rows were decoded from, which a node can pass on. Otherwise empty.</summary>
    internal (ReadOnlyMemory<byte> Columns, ReadOnlyMemory<byte> Values) Encoded { get; init; }

    /// <summary>Whether the rows go to a driver that can read <see cref="GroupedValues"/>.</summary>
    internal bool MayBeGrouped { get; init; }

    /// <summary>Gets the values of a row.</summary>
    /// <param name="row">The zero-based row index. Must be less than <see cref="Count"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">The index is out of range.</exception>
    public ReadOnlySpan<SqlValue> this[int row] =>
        _encoded is { } encoded ? encoded[row] : _values.Span.Slice(row * Columns.Count, Columns.Count);
}
