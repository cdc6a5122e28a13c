namespace Graft.Sqlite;

/// <summary>A large result that a remote client fetches one part at a time.</summary>
/// <param name="answer">The result.</param>
/// <param name="asker">The principal that requested it.</param>
/// <param name="user">The account whose permissions applied.</param>
internal sealed class PagedResult(StreamingResult answer, QueryPrincipal asker, string? user) : IAsyncDisposable
{
    // Half of the size that one call can carry.
    private const int PartBytesMax = 8 << 20;

    private readonly Lock _gate = new();
    private ReadOnlyMemory<byte> _rest;
    private bool _isLastPiece;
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
    /// Returns a part, without its node and id filled in. The client may request the last part again.
    /// </summary>
    /// <param name="number">The zero-based part number.</param>
    /// <exception cref="SqlFormatException">The number is neither that of the last part nor of the next.</exception>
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
                    $"Expected a question for part {_number} or the next one of an answer, found {number}."
                );
        }
    }

    public ValueTask DisposeAsync() => answer.DisposeAsync();

    private async Task<AnswerPart> TakeAsync()
    {
        if (_rest.IsEmpty)
        {
            (_rest, _isLastPiece) = await answer.TakeAsync();
        }

        bool isCut = _rest.Length > PartBytesMax;
        ReadOnlyMemory<byte> part = isCut ? _rest[..PartBytesMax] : _rest;
        _rest = _rest[part.Length..];
        bool hasMore = isCut || !_isLastPiece;
        lock (_gate)
        {
            _hasNext = hasMore;
        }

        return new AnswerPart(hasMore, isCut, default, 0, part);
    }
}
