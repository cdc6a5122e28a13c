namespace Graft.Sqlite;

/// <summary>A streamed result that has only one chunk, which a connection takes without enumerating it.</summary>
internal sealed class WholeAnswer(SqlAnswer answer) : IAsyncEnumerable<SqlAnswer>
{
    internal SqlAnswer Answer => answer;

    public IAsyncEnumerator<SqlAnswer> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        AsyncEnumerable.Repeat(answer, 1).GetAsyncEnumerator(cancellationToken);
}
