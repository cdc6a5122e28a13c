using Microsoft.Extensions.Configuration;

namespace Graft.Coordination;

/// <summary>
/// A configuration source for the cluster's settings. Empty until the first values are supplied.
/// </summary>
internal class SettingsSource : IConfigurationSource
{
    private readonly Lock _gate = new();
    private readonly List<Provider> _providers = [];
    private Dictionary<string, string?> _values = new(StringComparer.OrdinalIgnoreCase);

    /// <remarks>
    /// A <c>ConfigurationManager</c> builds new providers when its sources change, and then disposes the old ones.
    /// </remarks>
    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        var provider = new Provider(this);
        lock (_gate)
        {
            _providers.Add(provider);
        }

        return provider;
    }

    /// <summary>Replaces the settings, and triggers a configuration reload if they have changed.</summary>
    internal void Replace(Dictionary<string, string?> values)
    {
        Provider[] providers;
        lock (_gate)
        {
            if (
                _values.Count == values.Count
                && _values.All(row => values.TryGetValue(row.Key, out string? value) && value == row.Value)
            )
            {
                return;
            }

            (_values, providers) = (values, [.. _providers]);
        }

        foreach (Provider provider in providers)
        {
            provider.Take(values);
        }
    }

    /// <summary>Called when a provider is loaded and needs the initial values.</summary>
    private protected virtual void Begin() { }

    /// <summary>Called when the last provider is disposed.</summary>
    private protected virtual void End() { }

    private Dictionary<string, string?> Load()
    {
        Begin();
        lock (_gate)
        {
            return _values;
        }
    }

    private void Remove(Provider provider)
    {
        bool isLast;
        lock (_gate)
        {
            isLast = _providers.Remove(provider) && _providers.Count == 0;
        }

        if (isLast)
        {
            End();
        }
    }

    private sealed class Provider(SettingsSource source) : ConfigurationProvider, IDisposable
    {
        public override void Load() => Data = source.Load();

        // Copy on write: the base class would modify the dictionary that other providers share.
        public override void Set(string key, string? value) =>
            Data = new Dictionary<string, string?>(Data, StringComparer.OrdinalIgnoreCase) { [key] = value };

        public override string ToString() => "Settings of the Graft cluster";

        public void Dispose() => source.Remove(this);

        internal void Take(Dictionary<string, string?> values)
        {
            Data = values;
            OnReload();
        }
    }
}
