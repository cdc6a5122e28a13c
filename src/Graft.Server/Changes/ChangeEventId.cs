using System.Globalization;

namespace Graft.Server;

/// <summary>The ID of a server-sent event: <c>POSITION</c>, or <c>POSITION.COUNT</c> inside a transaction.</summary>
/// <param name="Position">The position after which the stream continues.</param>
/// <param name="Count">The number of changes of the next transaction that the client already has.</param>
internal readonly record struct ChangeEventId(long Position, long Count)
{
    /// <returns>Null if the text isn't an ID.</returns>
    internal static ChangeEventId? Parse(string text) =>
        text.Split('.') switch
        {
            [var whole] when Number(whole) is { } position => new ChangeEventId(position, 0),
            [var first, var second] when Number(first) is > 0 and { } position && Number(second) is { } count =>
                new ChangeEventId(position, count),
            _ => null,
        };

    public override string ToString() =>
        Count == 0
            ? Position.ToString(CultureInfo.InvariantCulture)
            : string.Create(CultureInfo.InvariantCulture, $"{Position}.{Count}");

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
