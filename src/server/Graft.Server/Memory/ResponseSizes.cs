namespace Graft.Server;

/// <summary>The sizes up to which a response needs no reservation from the memory budget.</summary>
internal static class ResponseSizes
{
    /// <summary>The size limit for the result of a query that runs without a reservation.</summary>
    internal const int MaxUnreservedResultBytes = 32 << 10;

    /// <summary>
    /// The largest encoded response that is sent without a reservation. A connection accepts this much without
    /// blocking, whether or not the client is reading.
    /// </summary>
    internal const int MaxUnreservedSendBytes = 64 << 10;
}
