namespace Graft.Sqlite;

/// <summary>The state of one <see cref="NearestTable"/> cursor: an exact search that scans the indexed table.</summary>
/// <remarks>
/// The scan is an inner statement with <c>ORDER BY … LIMIT k</c>. So it reads the client's snapshot, the connection's
/// progress handler enforces timeouts and budgets, and SQLite moves a large sort to temporary files. The sort is
/// complete before the first row, so the client's statement may modify the table.
/// </remarks>
/// <param name="vectors">The functions of the connection.</param>
internal sealed unsafe class NearestSearch(VectorSearch vectors) : IDisposable
{
    private const int BufferBytesMax = 1024 * 1024;
    private const int BytesPerKey = 32;

    private readonly SqliteLibrary _library = vectors.Connection.Library;
    private readonly List<SqlValue> _keys = [];
    private SqliteStatement? _scan;
    private int _position;
    private long _skipped;
    private (byte[] Index, byte[] Vector, bool IsText, long Count) _arguments;

    // The arguments whose whole result is in the buffer. The inner loop of a join repeats a search for each outer row.
    private (byte[] Index, byte[] Vector, long Count)? _buffered;

    internal bool IsAtEnd => _position >= _keys.Count;

    /// <summary>The current key if that is an integer, as in libSQL; otherwise the row's position.</summary>
    internal long RowId =>
        _keys[_position].Kind == SqlValueKind.Integer ? _keys[_position].Integer : _skipped + _position;

    public void Dispose()
    {
        _scan?.Dispose();
        _scan = null;
    }

    /// <summary>Runs a search, and moves to the nearest row.</summary>
    /// <param name="count">The number of arguments.</param>
    /// <param name="values">The index's name, the vector and the number of rows.</param>
    /// <exception cref="SqliteException">An argument is invalid, or the scan failed.</exception>
    internal void Start(int count, nint* values)
    {
        if (count != NearestTable.ArgumentCount || _library.ValueType(values[0]) != VectorSearch.TextValue)
        {
            throw VectorErrors.Of("vector index(search): the arguments must be vector_top_k('index', vector, k)");
        }

        ReadOnlySpan<byte> name = vectors.BytesOf(values[0], VectorSearch.TextValue);
        VectorBlob vector = vectors.Read(values[1]);
        long limit = LimitOf(values[2]);
        int type = _library.ValueType(values[1]);
        byte[] argument = vectors.BytesOf(values[1], type).ToArray();
        _arguments = (name.ToArray(), argument, type == VectorSearch.TextValue, limit);
        (_position, _skipped) = (0, 0);
        if (
            _buffered is { } buffered
            && buffered.Count == limit
            && name.SequenceEqual(buffered.Index)
            && vector.Bytes.SequenceEqual(buffered.Vector)
        )
        {
            return;
        }

        Dispose();
        _keys.Clear();
        _buffered = null;
        VectorIndex index = FindIndex(name);
        index.Type.Check(vector, "search");
        string key = VectorIndex.KeyOf(vectors.Connection, index.Table);
        string rows =
            $"FROM main.{TableShape.Quoted(index.Table)} WHERE {index.Column} IS NOT NULL"
            + (index.Condition is null ? "" : $" AND ({index.Condition})");

        // The cosine distance to a vector of zeros is NULL.
        _scan = vectors.Connection.Prepare(
            $"SELECT {key} {rows} ORDER BY vector_distance_{(index.IsEuclidean ? "l2" : "cos")}({index.Column}, ?1) "
                + "NULLS LAST, 1 LIMIT ?2"
        );
        if (_scan.BindBlob(1, vector.Bytes) is var code and not ResultCode.Ok)
        {
            throw vectors.Connection.Failed(code);
        }

        _scan.BindInteger(2, limit);
        try
        {
            Fill();
        }
        catch (SqliteException failed) when (failed.Code == ResultCode.Error)
        {
            ThrowIfRowIsInvalid(index, key, rows);
            throw;
        }

        _buffered = _scan is null ? (name.ToArray(), vector.Bytes.ToArray(), limit) : null;
    }

    /// <exception cref="SqliteException">The sorted rows can't be read.</exception>
    internal void MoveNext()
    {
        if (++_position == _keys.Count && _scan is not null)
        {
            _skipped += _position;
            Fill();
        }
    }

    /// <summary>Sets the current row's key as the result of a column.</summary>
    internal void ReturnKey(nint context)
    {
        SqlValue key = _keys[_position];
        switch (key.Kind)
        {
            case SqlValueKind.Integer:
                _library.ResultInt64(context, key.Integer);
                break;
            case SqlValueKind.Real:
                _library.ResultDouble(context, key.Real);
                break;
            case SqlValueKind.Text or SqlValueKind.Blob:
                vectors.Return(context, key.Bytes.Span, key.Kind == SqlValueKind.Text);
                break;
        }
    }

    /// <summary>Sets an argument as the result of its hidden column, which SQLite may compare again.</summary>
    internal void ReturnArgument(nint context, int column)
    {
        switch (column)
        {
            case 0:
                vectors.Return(context, _arguments.Index, isText: true);
                break;
            case 1:
                vectors.Return(context, _arguments.Vector, _arguments.IsText);
                break;
            default:
                _library.ResultInt64(context, _arguments.Count);
                break;
        }
    }

    // JavaScript clients send every number as a real.
    private long LimitOf(nint value) =>
        _library.ValueType(value) is VectorSearch.IntegerValue or VectorSearch.RealValue
        && _library.ValueDouble(value) is >= 0 and var limit
        && double.IsInteger(limit)
            ? _library.ValueInt64(value)
            : throw VectorErrors.Of("vector index(search): third parameter (k) must be a non-negative integer");

    // SQLite doesn't report the inner statement's table while it compiles the client's statement, so the permission is
    // checked here.
    private VectorIndex FindIndex(ReadOnlySpan<byte> name)
    {
        VectorIndex index = VectorIndex.Find(vectors.Connection, name)
            ?? (OwnNames.BeginsWith(name, "main."u8) ? VectorIndex.Find(vectors.Connection, name[5..]) : null)
            ?? throw VectorErrors.Of(
                $"vector index(search): index not found: {NameText.Of(name)}; pass the name of an index on "
                    + "libsql_vector_idx(column)"
            );
        return vectors.WhyNotRead?.Invoke(index.Table) is { } denied
            ? throw new SqliteException(ResultCode.Authorization, denied)
            : index;
    }

    private void Fill()
    {
        _keys.Clear();
        _position = 0;
        for (long bytes = 0; bytes < BufferBytesMax; )
        {
            if (!_scan!.StepOrThrow())
            {
                Dispose();
                return;
            }

            SqlValue key = _scan.Value(0);
            _keys.Add(key);
            bytes += BytesPerKey + (key.Kind is SqlValueKind.Text or SqlValueKind.Blob ? key.Bytes.Length : 0);
        }
    }

    // Only Graft validates indexed vectors, so a restored file may contain an invalid one.
    private void ThrowIfRowIsInvalid(VectorIndex index, string key, string rows)
    {
        using SqliteStatement read = vectors.Connection.Prepare($"SELECT {index.Column}, quote({key}) {rows}");
        while (read.StepOrThrow())
        {
            try
            {
                index.Type.Check(vectors.Read(read.ValueHandle(0)), "search");
            }
            catch (SqliteException invalid) when (invalid.Code == ResultCode.Error)
            {
                string row = $"{key}={NameText.Of(read.Bytes(1))}";
                throw VectorErrors.Of($"{invalid.Message}, in the row of {index.Table} with {row}; delete that row");
            }
        }
    }
}
