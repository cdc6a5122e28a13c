namespace Graft.Server;

/// <summary>
/// The routes that the console needs in addition to the administration API. Any client may call them, not only the
/// console.
/// </summary>
internal static class ConsoleApi
{
    internal static Route[] NodeRoutes(
        ClusterView cluster,
        MetricHistory history,
        HttpLogins logins,
        ConsoleParts parts
    )
    {
        var login = new LoginApi(cluster, logins, parts.Pages);
        return
        [
            new Route("/api/v1/login", RequiredPermission.Nothing)
            {
                Get = login.ReadAsync,
                Post = login.BeginAsync,
                Delete = login.EndAsync,
                PostReads = true,
            },
            new Route("/api/v1/login/challenge", RequiredPermission.Nothing)
            {
                Get = login.ChallengeAsync,
                GetOptions = RouteOptions.Challenge,
            },
            new Route("/api/v1/login/link", RequiredPermission.Login) { Post = login.LinkAsync, PostReads = true },
            new Route("/api/v1/timeline", RequiredPermission.Login)
            {
                Get = new TimelineApi(cluster, parts.Timeline).ListAsync,
                GetOptions = RouteOptions.Timeline,
            },
            new Route("/api/v1/metrics/history", RequiredPermission.Login) { Get = history.ReadAsync },
        ];
    }

    internal static Route[] DatabaseRoutes(
        ClusterView cluster,
        ISqlDatabase database,
        NodeHealthCollector vitals,
        StatementsApi statements
    )
    {
        var schema = new SchemaApi(cluster, database, vitals);
        return
        [
            new Route("/api/v1/schema", RequiredPermission.Reading)
            {
                Selects = DatabaseSelection.Application,
                Get = schema.ReadAsync,
                GetOptions = SqlRouteOptions.Schema,
            },
            new Route("/api/v1/statements", RequiredPermission.ReadingAll)
            {
                Keys = KeyHandling.Harmless,
                NeedsToChange = RequiredPermission.Administrator,
                Get = statements.ListAsync,
                GetOptions = RouteOptions.Statements,
                Delete = statements.ForgetAsync,
            },
            new Route("/api/v1/plan", RequiredPermission.Reading)
            {
                Selects = DatabaseSelection.Application,
                Post = schema.PlanAsync,
                PostReads = true,
            },
        ];
    }
}
