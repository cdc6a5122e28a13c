namespace Graft.Server;

/// <summary>The SQL texts that a client has stored so that it can refer to them by id.</summary>
/// <param name="budget">The memory budget for stored texts, shared by all clients.</param>
/// <param name="owner">The client whose share is charged.</param>
/// <param name="requestBytesMax">The limit on the total size of the stored texts in one request.</param>
internal sealed class HranaTexts(MemoryBudget budget, string owner, long requestBytesMax) : IDisposable
{
    private readonly Dictionary<int, byte[]> _texts = [];
    private bool _isDisposed;

    /// <summary>Whether no text is stored.</summary>
    internal bool IsEmpty => _texts.Count == 0;

    /// <summary>Stores a SQL text.</summary>
    /// <exception cref="HranaException">The id is in use, or the budget is exhausted.</exception>
    internal void Store(HranaText text)
    {
        (ReadOnlyMemory<byte>? sql, int? id) = text;
        if (sql is not { } bytes || id is not { } number || _texts.ContainsKey(number))
        {
            throw new HranaException(
                "SQL_STORE_ERROR",
                $"store_sql must contain sql and a sql_id that is not already in use (sql_id: {id})"
            );
        }

        if (_isDisposed || !budget.TryReserve(owner, bytes.Length))
        {
            throw new HranaException(
                "SQL_STORE_TOO_MANY",
                "too many stored SQL texts; release some with close_sql, or send sql instead of sql_id"
            );
        }

        // Copy the text so that the rest of the request body isn't retained.
        _texts.Add(number, bytes.ToArray());
    }

    /// <summary>Removes a stored text, if it exists.</summary>
    internal void Close(HranaText text)
    {
        if (_texts.Remove(text.Id.GetValueOrDefault(), out byte[]? bytes))
        {
            budget.Release(owner, bytes.Length);
        }
    }

    /// <summary>Replaces ids with their stored SQL texts.</summary>
    /// <exception cref="HranaException">An id is unknown, or the texts are too long in total.</exception>
    internal HranaRequest Resolve(HranaRequest request)
    {
        long left = requestBytesMax;
        return request.Kind switch
        {
            HranaKind.Sequence or HranaKind.Describe => request with { Text = Find(request.Text, ref left) },
            HranaKind.Execute => request with { Statement = Resolve(request.Statement!, ref left) },
            HranaKind.Batch or HranaKind.OpenCursor => request with { Steps = Resolve(request.Steps, ref left) },
            _ => request,
        };
    }

    /// <summary>Removes all stored texts.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        budget.Release(owner, _texts.Values.Sum(static text => (long)text.Length));
        _texts.Clear();
    }

    private HranaStep[] Resolve(IReadOnlyList<HranaStep> steps, ref long left)
    {
        var resolved = new HranaStep[steps.Count];
        for (int i = 0; i < resolved.Length; i++)
        {
            resolved[i] = steps[i] with { Statement = Resolve(steps[i].Statement, ref left) };
        }

        return resolved;
    }

    private HranaStatement Resolve(HranaStatement statement, ref long left) =>
        statement.Text.Id is null && statement.Text.Sql is not null
            ? statement
            : statement with
            {
                Text = Find(statement.Text, ref left),
            };

    private HranaText Find(HranaText text, ref long left)
    {
        switch (text)
        {
            case { Sql: not null, Id: null }:
                return text;
            case { Sql: null, Id: { } id } when _texts.TryGetValue(id, out byte[]? stored):
                // Limit the expansion: a one-byte id can stand for a long text, and a request can contain many ids.
                left -= stored.Length;
                return left >= 0
                    ? new HranaText(stored, null)
                    : throw new HranaException(
                        "SQLITE_TOOBIG",
                        "the stored SQL texts that this request refers to exceed the request size limit of "
                            + $"{requestBytesMax} bytes; send fewer statements at a time"
                    );
            case { Sql: null, Id: not null }:
                throw new HranaException("SQL_NOT_FOUND", $"no stored SQL text has sql_id {text.Id}");
            default:
                throw new HranaException(
                    HranaException.Malformed,
                    "a statement must contain either sql or sql_id, but not both"
                );
        }
    }
}
