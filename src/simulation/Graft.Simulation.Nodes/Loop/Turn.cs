namespace Graft.Simulation.Nodes;

/// <summary>A callback that is ready to run.</summary>
internal readonly record struct Turn(SimulatedProcess Process, SendOrPostCallback Callback, object? State)
{
    /// <summary>The name of the method that this turn continues, as far as reflection can determine.</summary>
    internal string What
    {
        get
        {
            object? target = State is Delegate continuation ? continuation.Target : State ?? Callback.Target;
            Type? type = target?.GetType();

            // An async continuation is boxed in a generic type whose last type argument is its state machine.
            return (type is { IsGenericType: true } ? type.GetGenericArguments()[^1] : type)?.FullName
                ?? Callback.Method.Name;
        }
    }
}
