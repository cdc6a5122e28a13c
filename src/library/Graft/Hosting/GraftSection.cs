using System.ComponentModel;
using Graft.Network;
using Microsoft.Extensions.Configuration;

namespace Graft;

/// <summary>Binds a configuration section to <see cref="GraftOptions"/>.</summary>
/// <remarks>
/// The binding uses no reflection, and so works the same in trimmed and Native AOT applications. There the framework's
/// binder silently skips properties whose metadata was removed. Add each new option to this class;
/// <c>HostingTests</c> fails if one is missing.
/// </remarks>
internal static class GraftSection
{
    private static readonly Option[] Options =
    [
        Text(nameof(NodeOptions.DataDirectory), static (options, value) => options.Node.DataDirectory = value),
        Text(nameof(NodeOptions.Name), static (options, value) => options.Node.Name = value),
        Number(nameof(NodeOptions.ClientConnectionsMax), static (node, value) => node.ClientConnectionsMax = value),
        Text(nameof(NodeOptions.SecretFile), static (options, value) => options.Node.SecretFile = value),
        Flag(nameof(NodeOptions.AllowAnonymousBeyondLoopback), static (node, value) =>
            node.AllowAnonymousBeyondLoopback = value
        ),
        Flag(nameof(NodeOptions.AllowNoTls), static (node, value) => node.AllowNoTls = value),
        Flag(nameof(NodeOptions.Found), static (node, value) => node.Found = value),
        Flag(nameof(NodeOptions.ForceNew), static (node, value) => node.ForceNew = value),
        Value(nameof(NodeOptions.JoinAs), ReadMemberKind, static (node, value) => node.JoinAs = value),
        Flag(nameof(NodeOptions.LeaveOnStop), static (node, value) => node.LeaveOnStop = value),
        Time(nameof(NodeOptions.LeaveTimeout), static (node, value) => node.LeaveTimeout = value),
        Time(nameof(NodeOptions.ElectionTimeout), static (node, value) => node.ElectionTimeout = value),
        Number(nameof(NodeOptions.LeaderPriority), static (node, value) => node.LeaderPriority = value),
        Time(nameof(NodeOptions.LeaderPriorityDelay), static (node, value) => node.LeaderPriorityDelay = value),
        Time(nameof(NodeOptions.LeaderPriorityPause), static (node, value) => node.LeaderPriorityPause = value),
        Flag(nameof(NodeOptions.SpreadLeaders), static (node, value) => node.SpreadLeaders = value),
        Time(nameof(NodeOptions.DefaultTimeout), static (node, value) => node.DefaultTimeout = value),
        Time(nameof(NodeOptions.OutagePatience), static (node, value) => node.OutagePatience = value),
        Time(nameof(NodeOptions.JoinTimeout), static (node, value) => node.JoinTimeout = value),
        Number(nameof(NodeOptions.CommandBytesMax), static (node, value) => node.CommandBytesMax = value),
        Value(nameof(NodeOptions.SnapshotLogBytes), ReadInt64, static (node, value) => node.SnapshotLogBytes = value),
        Value(nameof(NodeOptions.TrailingEntries), ReadUInt64, static (node, value) => node.TrailingEntries = value),
        Time(nameof(NodeOptions.CompareInterval), static (node, value) => node.CompareInterval = value),
        Flag(nameof(NodeOptions.CompareResults), static (node, value) => node.CompareResults = value),
        Time(nameof(NodeOptions.ClockBound), static (node, value) => node.ClockBound = value),
        Value(nameof(NodeOptions.SegmentBytes), ReadInt64, static (node, value) => node.SegmentBytes = value),
        Number(nameof(NodeOptions.LogCacheBytes), static (node, value) => node.LogCacheBytes = value),
        Text(nameof(GraftOptions.Listen), static (options, value) => options.Listen = value),
        Text(nameof(GraftOptions.Advertised), static (options, value) => options.Advertised = value),
        new(nameof(GraftOptions.Join), BindJoin),
        new(nameof(GraftOptions.Peers), BindPeers),
        Number(nameof(NodeOptions.BootstrapExpect), static (node, value) => node.BootstrapExpect = value),
        new(nameof(GraftOptions.Tls), BindTls),
    ];

    private static readonly (string Name, Func<TlsOptions, IConfigurationSection, TlsOptions> Bind)[] TlsBindings =
    [
        (nameof(TlsOptions.CertificatePath), static (tls, key) => tls with { CertificatePath = key.Value }),
        (nameof(TlsOptions.KeyPath), static (tls, key) => tls with { KeyPath = key.Value }),
        (nameof(TlsOptions.Password), static (tls, key) => tls with { Password = key.Value }),
        (nameof(TlsOptions.AuthorityPath), static (tls, key) => tls with { AuthorityPath = key.Value }),
        (nameof(TlsOptions.RequiresClientCertificate), static (tls, key) =>
            tls with
            {
                RequiresClientCertificate = ReadBoolean(key),
            }
        ),
        (nameof(TlsOptions.AllowsPlain), static (tls, key) => tls with { AllowsPlain = ReadBoolean(key) }),
        (nameof(TlsOptions.ServerName), static (tls, key) => tls with { ServerName = key.Value }),
    ];

    /// <summary>The valid keys of a section.</summary>
    internal static IReadOnlyList<string> Names { get; } = [.. Options.Select(static option => option.Name)];

    /// <summary>The valid keys under <see cref="GraftOptions.Tls"/>.</summary>
    internal static IReadOnlyList<string> TlsNames { get; } = [.. TlsBindings.Select(static option => option.Name)];

    /// <summary>Whether an option's value is a time span.</summary>
    internal static bool IsTime(string name) => Array.Exists(Options, option => option.Name == name && option.IsTime);

    /// <summary>Sets the options for which the section has a value. The others keep their current values.</summary>
    /// <exception cref="InvalidOperationException">A value cannot be converted to the option's type.</exception>
    internal static void Bind(IConfiguration section, GraftOptions options)
    {
        foreach (Option option in Options)
        {
            option.Bind(options, section.GetSection(option.Name));
        }
    }

    // An element without a value becomes an invalid address, so that the mistake is reported.
    private static void BindJoin(GraftOptions options, IConfigurationSection list)
    {
        foreach (IConfigurationSection element in list.GetChildren())
        {
            options.Join.Add(element.Value ?? "");
        }
    }

    // A comma-separated string is accepted too, because it fits in one environment variable. The string replaces a
    // list from another configuration source. As for Join, an empty value becomes an invalid address.
    private static void BindPeers(GraftOptions options, IConfigurationSection list)
    {
        bool isString = list.Value is { } text && (text.Length > 0 || !list.GetChildren().Any());
        IEnumerable<string> addresses = isString
            ? list.Value!.Split(',', StringSplitOptions.TrimEntries)
            : list.GetChildren().Select(static element => element.Value ?? "");
        foreach (string address in addresses)
        {
            options.Peers.Add(address);
        }
    }

    private static void BindTls(GraftOptions options, IConfigurationSection section)
    {
        if (!section.GetChildren().Any())
        {
            return;
        }

        TlsOptions tls = options.Tls ?? new TlsOptions();
        foreach ((string name, Func<TlsOptions, IConfigurationSection, TlsOptions> bind) in TlsBindings)
        {
            IConfigurationSection key = section.GetSection(name);
            tls = key.Value is null ? tls : bind(tls, key);
        }

        options.Tls = tls;
    }

    private static Option Text(string name, Action<GraftOptions, string> set) => new(name, (options, key) =>
        {
            if (key.Value is { } value)
            {
                set(options, value);
            }
        });

    private static Option Flag(string name, Action<NodeOptions, bool> set) => Value(name, ReadBoolean, set);

    private static Option Number(string name, Action<NodeOptions, int> set) => Value(name, ReadInt32, set);

    private static Option Time(string name, Action<NodeOptions, TimeSpan> set) =>
        Value(name, ReadTimeSpan, set) with
        {
            IsTime = true,
        };

    private static Option Value<T>(string name, Func<IConfigurationSection, T> read, Action<NodeOptions, T> set) =>
        new(name, (options, key) =>
        {
            if (key.Value is not null)
            {
                set(options.Node, read(key));
            }
        });

    // These are the converters that the framework's binder uses, so the same formats are accepted.
    private static bool ReadBoolean(IConfigurationSection key) =>
        (bool)Read(key, new BooleanConverter().ConvertFromInvariantString, "true or false");

    private static int ReadInt32(IConfigurationSection key) =>
        (int)Read(key, new Int32Converter().ConvertFromInvariantString, "a 32-bit integer");

    private static long ReadInt64(IConfigurationSection key) =>
        (long)Read(key, new Int64Converter().ConvertFromInvariantString, "an integer");

    private static ulong ReadUInt64(IConfigurationSection key) =>
        (ulong)Read(key, new UInt64Converter().ConvertFromInvariantString, "a non-negative integer");

    private static TimeSpan ReadTimeSpan(IConfigurationSection key) =>
        (TimeSpan)Read(key, new TimeSpanConverter().ConvertFromInvariantString, "a duration as hours:minutes:seconds");

    private static MemberKind ReadMemberKind(IConfigurationSection key) =>
        (MemberKind)Read(
            key,
            static text => Enum.Parse<MemberKind>(text, ignoreCase: true),
            "Voter, Learner or Witness"
        );

    private static object Read(IConfigurationSection key, Func<string, object?> convert, string expected)
    {
        try
        {
            return convert(key.Value!)!;
        }
        catch (Exception invalid) when (invalid is FormatException or ArgumentException or OverflowException)
        {
            throw new InvalidOperationException($"{key.Path} must be {expected}, but was '{key.Value}'.", invalid);
        }
    }

    private sealed record Option(string Name, Action<GraftOptions, IConfigurationSection> Bind, bool IsTime = false);
}
