using System.Runtime.CompilerServices;

namespace Graft.Archive.Tests;

/// <summary>
/// Disables EC2 metadata lookups, and replaces Azure's metadata service with a loopback address, so that no bug in the
/// tests or an SDK can query other machines for credentials or regions.
/// </summary>
internal static class NoSearch
{
    internal const string IdentityEndpoint = "http://127.0.0.1:9/identity";

    [ModuleInitializer]
    internal static void Forbid()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        Environment.SetEnvironmentVariable("AZURE_POD_IDENTITY_AUTHORITY_HOST", "http://127.0.0.1:9");

        // App Service's identity endpoint, which takes precedence over the metadata service.
        Environment.SetEnvironmentVariable("IDENTITY_ENDPOINT", IdentityEndpoint);
        Environment.SetEnvironmentVariable("IDENTITY_HEADER", "test");
    }
}
