namespace Graft.Server;

/// <summary>The permission that a request requires.</summary>
internal enum RequiredPermission
{
    /// <summary>
    /// No authentication before the handler runs. Used for health probes, which have no credentials, and for routes
    /// that do their own authentication.
    /// </summary>
    Nothing,

    /// <summary>Any authenticated user.</summary>
    Login,

    /// <summary>Read permission on at least one table. The database checks the specific tables.</summary>
    Reading,

    /// <summary>Write permission on at least one table.</summary>
    Writing,

    /// <summary>Read permission on all tables.</summary>
    ReadingAll,

    /// <summary>Read and write permission on all tables.</summary>
    Everything,

    /// <summary>Permission to back up all databases. Administrators have it too.</summary>
    Backup,

    /// <summary>Permission to administer the cluster.</summary>
    Administrator,
}
