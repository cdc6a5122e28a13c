namespace Graft.Server;

/// <summary>A failed statement of a queued write, kept for later inspection.</summary>
/// <param name="Sequence">The request's sequence number.</param>
/// <param name="Item">The index of the SQL text in the request, or -1 if the whole request failed.</param>
/// <param name="Message">The error message.</param>
internal sealed record QueueFailure(long Sequence, int Item, string Message);
