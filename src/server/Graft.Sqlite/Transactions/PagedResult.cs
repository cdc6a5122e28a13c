namespace Graft.Sqlite;

/// <summary>A large result that a remote client fetches one part at a time.</summary>
/// <param name="result">The result.</param>
/// <param name="asker">The principal that requested the result.</param>
/// <param name="user">The account whose permissions applied.</param>
internal sealed class PagedResult(StreamingResult result, QueryPrincipal asker, string? user) : IAsyncDisposable
{
    // Sending a part makes several copies that no budget counts.
    internal const int PartBytesMax = RemoteCall.PieceBytes;

    private readonly Lock _gate = new();
    private ReadOnlyMemory<byte> _rest;
    private bool _isLastChunk;
    private bool _hasNext = true;
    private Task<AnswerPart>? _part;
    private long _number = -1;

    internal QueryPrincipal Asker => asker;

    internal string? User => user;

    /// <summary>Whether a request for a part is pending.</summary>
    internal bool HasPendingRequest
    {
        get
        {
            lock (_gate)
            {
                return _part is { IsCompleted: false };
            }
        }
    }

    /// <summary>
    /// Returns a part, with the node and id left unset. The client may request the most recent part again.
    /// </summary>
    /// <param name="number">The zero-based part number.</param>
    /// <exception cref="SqlFormatException">
    /// The number identifies neither the most recent part nor the next one.
    /// </exception>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    internal Task<AnswerPart> PartAsync(long number)
    {
        lock (_gate)
        {
            if (number == _number + 1 && _hasNext)
            {
                (_hasNext, _number) = (false, number);
                _part = TakeAsync();
            }

            return number == _number
                ? _part!
                : throw new SqlFormatException(
                    $"Expected a request for part {_number} of the result or for the next part, but got part {number}."
                );
        }
    }

    public ValueTask DisposeAsync() => result.DisposeAsync();

    private async Task<AnswerPart> TakeAsync()
    {
        if (_rest.IsEmpty)
        {
            (_rest, _isLastChunk) = await result.TakeAsync();
        }

        bool isCut = _rest.Length > PartBytesMax;
        ReadOnlyMemory<byte> part = isCut ? _rest[..PartBytesMax] : _rest;
        _rest = _rest[part.Length..];
        bool hasMore = isCut || !_isLastChunk;
        lock (_gate)
        {
            _hasNext = hasMore;
        }

        return new AnswerPart(hasMore, isCut, default, 0, part);
    }
}
