using Graft.Coordination;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Graft.DataProtection;

/// <summary>Extension methods for storing ASP.NET Core data protection keys in a Graft cluster.</summary>
public static class GraftDataProtectionExtensions
{
    private const string Name = "data-protection-keys";

    /// <summary>
    /// Replicates the data protection keys to all nodes, so that each node can read the cookies and tokens issued by
    /// the others.
    /// </summary>
    /// <remarks>
    /// The framework loads the keys while the host starts. That load waits up to <c>DefaultTimeout</c> for the node to
    /// start and find a leader. After a timeout, the first request tries again. Without a quorum, the node continues
    /// with its local copy of the keys. Keys are stored in the nodes' files as the framework provides them, so call
    /// <c>ProtectKeysWithCertificate</c> to encrypt them at rest.
    /// </remarks>
    /// <param name="builder">The builder returned by <c>AddDataProtection</c>.</param>
    /// <returns>The same builder, for chaining.</returns>
    public static IDataProtectionBuilder PersistKeysToGraft(this IDataProtectionBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddReplicatedDictionary<string, KeyElement>(Name, KeyElementJson.Default.KeyElement);
        builder.Services.AddSingleton<IConfigureOptions<KeyManagementOptions>>(static provider =>
        {
            var elements = provider.GetRequiredKeyedService<IReplicatedDictionary<string, KeyElement>>(Name);
            ILogger logger = provider.GetRequiredService<ILogger<GraftXmlRepository>>();
            return new ConfigureOptions<KeyManagementOptions>(options =>
                options.XmlRepository = new GraftXmlRepository(elements, logger)
            );
        });
        return builder;
    }
}
