namespace Graft.Server;

/// <summary>How the <c>POST</c> and <c>DELETE</c> handlers of a route honor <c>Idempotency-Key</c>.</summary>
internal enum KeyHandling
{
    /// <summary>
    /// The key is recorded in the log before the handler runs, and a repetition is refused. This is the default, so
    /// that a new route can't ignore the key.
    /// </summary>
    Claimed,

    /// <summary>The handler passes the key to its write, or claims the key itself.</summary>
    ByHandler,

    /// <summary>The key is ignored. <c>openapi.json</c> must say why a repetition is harmless.</summary>
    Harmless,
}
