namespace Graft.Archive;

/// <summary>The result of storing an object.</summary>
internal enum PutOutcome
{
    /// <summary>The object was stored.</summary>
    Stored,

    /// <summary>An identical object already existed, so an earlier attempt had succeeded after all.</summary>
    Same,

    /// <summary>An object with this name and different content exists and was left unchanged.</summary>
    Other,
}
