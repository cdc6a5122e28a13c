namespace Graft.Server;

/// <summary>The databases that a route can select by the <c>database</c> parameter under <c>graft run</c>.</summary>
internal enum DatabaseSelection
{
    /// <summary>The handlers serve the whole node or cluster, so any database that exists may be named.</summary>
    None,

    /// <summary>Only <see cref="OwnDatabase"/>, which the handlers always use.</summary>
    Own,

    /// <summary>Only the default database, which the handlers always use.</summary>
    Default,

    /// <summary>The databases of a <c>graft run</c> application.</summary>
    Application,

    /// <summary>Those databases, and <see cref="OwnDatabase"/>.</summary>
    ApplicationOrOwn,
}
