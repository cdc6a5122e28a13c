namespace Graft;

/// <summary>The operator's question that a <see cref="Condition"/> helps to answer.</summary>
internal enum HealthQuestion
{
    /// <summary>Can I write, now and after one more failure?</summary>
    Write,

    /// <summary>Can I restart this node?</summary>
    Restart,

    /// <summary>Can I restore?</summary>
    Restore,

    /// <summary>Is access in order?</summary>
    Access,
}
