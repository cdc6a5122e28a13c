using Graft.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>Extension methods for adding a cluster's shared settings to an application's configuration.</summary>
public static class GraftSettingsExtensions
{
    /// <summary>
    /// Adds the shared settings to the configuration of an application that is a node, and registers
    /// <see cref="IGraftSettings"/>.
    /// </summary>
    /// <remarks>
    /// Configuration is built before the node can start. The settings are therefore missing at first, arrive once the
    /// node is up, and may change later, so read them through <c>IOptionsMonitor</c>. They override all sources that
    /// were added earlier.
    /// </remarks>
    /// <param name="builder">The host builder.</param>
    /// <typeparam name="TBuilder">The type of the host builder.</typeparam>
    /// <returns>The builder, for chaining.</returns>
    public static TBuilder AddGraftSettings<TBuilder>(this TBuilder builder)
        where TBuilder : IHostApplicationBuilder
    {
        ArgumentNullException.ThrowIfNull(builder);
        var source = new SettingsSource();
        builder.Configuration.Add(source);
        builder.Services.AddCoordination();
        builder.Services.AddSingleton<IGraftSettings>(static provider => new GraftSettings(
            provider.GetRequiredService<GraftCoordination>()
        ));
        builder.Services.AddHostedService(provider => new SettingsFeed(
            new GraftSettings(provider.GetRequiredService<GraftCoordination>()),
            source,
            provider.GetRequiredService<ILogger<SettingsFeed>>()
        ));
        return builder;
    }

    /// <summary>
    /// Adds a cluster's shared settings to the configuration of an application that is not a node. They are available
    /// from startup.
    /// </summary>
    /// <remarks>
    /// Building the configuration waits up to 10 s for the settings. Later changes are applied for as long as the
    /// configuration is in use.
    /// </remarks>
    /// <param name="builder">The configuration builder.</param>
    /// <param name="addresses">
    /// At least one node address, as <c>host:port</c>. The other nodes are discovered automatically.
    /// </param>
    /// <param name="optional">
    /// Whether to start without the settings if no node responds in time. They are then loaded later.
    /// </param>
    /// <returns>The builder, for chaining.</returns>
    /// <exception cref="RejectedException">No node responded in time, and the settings are not optional.</exception>
    public static IConfigurationBuilder AddGraft(
        this IConfigurationBuilder builder,
        IEnumerable<string> addresses,
        bool optional = false
    ) => builder.AddGraft(GraftCoordination.OptionsOf(addresses, null), optional);

    /// <summary>
    /// Adds a cluster's shared settings to the configuration of an application that is not a node, using full client
    /// options such as a credential.
    /// </summary>
    /// <param name="builder">The configuration builder.</param>
    /// <param name="cluster">
    /// The client options. Building the configuration waits up to <see cref="ClientOptions.DefaultTimeout"/>, and
    /// <see cref="ClientOptions.Group"/> is ignored.
    /// </param>
    /// <param name="optional">
    /// Whether to start without the settings if no node responds in time. They are then loaded later.
    /// </param>
    /// <returns>The builder, for chaining.</returns>
    /// <exception cref="RejectedException">No node responded in time, and the settings are not optional.</exception>
    public static IConfigurationBuilder AddGraft(
        this IConfigurationBuilder builder,
        ClientOptions cluster,
        bool optional = false
    ) => builder.AddGraft(cluster, seams: null, optional);

    /// <summary>
    /// Adds a cluster's shared settings to the configuration of an application that is not a node, using full client
    /// options and an environment such as TLS.
    /// </summary>
    /// <param name="builder">The configuration builder.</param>
    /// <param name="cluster">
    /// The client options. Building the configuration waits up to <see cref="ClientOptions.DefaultTimeout"/>, and
    /// <see cref="ClientOptions.Group"/> is ignored.
    /// </param>
    /// <param name="seams">The client's environment, such as TLS, or null for the defaults.</param>
    /// <param name="optional">
    /// Whether to start without the settings if no node responds in time. They are then loaded later.
    /// </param>
    /// <returns>The builder, for chaining.</returns>
    /// <exception cref="RejectedException">No node responded in time, and the settings are not optional.</exception>
    public static IConfigurationBuilder AddGraft(
        this IConfigurationBuilder builder,
        ClientOptions cluster,
        ClientSeams? seams,
        bool optional = false
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(cluster);
        string addresses = string.Join(", ", cluster.Seeds);
        return builder.Add(
            new ClientSettingsSource(
                () => GraftCoordination.Connect(cluster, seams),
                cluster.DefaultTimeout,
                addresses,
                optional
            )
        );
    }

    /// <summary>Opens the settings for modification, in an application that has no host or is not a node.</summary>
    /// <param name="coordination">The connection to the cluster.</param>
    public static IGraftSettings OpenSettings(this GraftCoordination coordination)
    {
        ArgumentNullException.ThrowIfNull(coordination);
        return new GraftSettings(coordination);
    }
}
