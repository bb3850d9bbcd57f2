/** Spring Boot auto-configuration, and the integrations with ShedLock, Spring Integration, Actuator and Micrometer. */
@NullMarked
package holdfast.spring;

import org.jspecify.annotations.NullMarked;
