namespace Graft.Server;

/// <summary>The databases that a route's handlers can select by the <c>database</c> parameter.</summary>
internal enum DatabaseSelection
{
    /// <summary>The handlers don't read the parameter, so a request that has it is rejected.</summary>
    None,

    /// <summary>The databases of a <c>graft run</c> application.</summary>
    Application,

    /// <summary>Those databases, and <see cref="OwnDatabase"/>.</summary>
    ApplicationOrOwn,
}
