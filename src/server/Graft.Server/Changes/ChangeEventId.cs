using System.Globalization;

namespace Graft.Server;

/// <summary>
/// The ID of a server-sent event: <c>POSITION</c>, or <c>POSITION.COUNT.TRANSACTION</c> inside a transaction.
/// </summary>
/// <param name="Position">The position after which the stream continues.</param>
/// <param name="Count">The number of changes of the next transaction that the client already has.</param>
/// <param name="Transaction">
/// The position of that transaction. After a load or a recovery, another one may follow <paramref name="Position"/>.
/// </param>
internal readonly record struct ChangeEventId(long Position, long Count = 0, long Transaction = 0)
{
    /// <returns>Null if the text isn't an ID.</returns>
    internal static ChangeEventId? Parse(string text) =>
        text.Split('.') switch
        {
            [var whole] when Number(whole) is { } position => new ChangeEventId(position),
            [var first, var second, var third]
                when Number(first) is > 0 and { } position
                    && Number(second) is { } count
                    && Number(third) is > 0 and { } transaction => new ChangeEventId(position, count, transaction),
            _ => null,
        };

    public override string ToString() =>
        Count == 0
            ? Position.ToString(CultureInfo.InvariantCulture)
            : string.Create(CultureInfo.InvariantCulture, $"{Position}.{Count}.{Transaction}");

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
