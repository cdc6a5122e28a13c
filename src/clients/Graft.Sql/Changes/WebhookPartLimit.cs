namespace Graft.Sqlite;

/// <summary>Limits the size of a webhook's messages, from one message on.</summary>
/// <param name="Position">The position of the first transaction that the limit applies to.</param>
/// <param name="Part">The first part of that transaction that the limit applies to.</param>
/// <param name="Bytes">The maximum size of the changes in a message. A larger change is sent alone.</param>
internal readonly record struct WebhookPartLimit(long Position, long Part, int Bytes)
{
    internal bool AppliesTo(long position, long part) => position > Position || (position == Position && part >= Part);
}
